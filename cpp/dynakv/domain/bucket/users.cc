#include "dynakv/domain/bucket/users.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "dynakv/domain/bucket/bucket.h"

namespace dynakv {
namespace {

constexpr char kAnyEnd = '*';
constexpr BytesView kAllBuckets = "*";
/// Of a name, and of a grant.
constexpr std::size_t kUserBytesMin = 3;
constexpr std::size_t kGrantBytesMin = 2;

bool includes(Right granted, Right needed) {
  return granted == Right::admin || (needed != Right::admin && granted >= needed);
}

bool matches(const Bytes& pattern, BytesView bucket) {
  if (pattern.empty() || pattern.back() != kAnyEnd) return pattern == bucket;
  return bucket.starts_with(BytesView(pattern).substr(0, pattern.size() - 1));
}

Status validate_grant(const Bytes& user, const Grant& grant) {
  const auto refuse = [&](const std::string& reason) {
    return fail(ErrorCode::invalid_argument, "user " + printable(user) + ": " + reason);
  };
  const BytesView pattern = grant.buckets;
  if (pattern.empty() || pattern.size() > kBucketNameBytesMax) {
    return refuse("give a bucket name, or a prefix followed by *");
  }
  if (pattern.substr(0, pattern.size() - 1).find(kAnyEnd) != BytesView::npos) {
    return refuse("* is only allowed at the end of a bucket name");
  }
  if (grant.right == Right::admin && pattern != kAllBuckets) {
    return refuse("admin applies to all buckets; omit the bucket list");
  }
  return {};
}

}  // namespace

std::string_view right_name(Right right) {
  switch (right) {
    case Right::read:
      return "read";
    case Right::write:
      return "write";
    case Right::script:
      return "script";
    case Right::admin:
      return "admin";
  }
  return "";
}

std::optional<Right> find_right(std::string_view name) {
  for (const Right right : {Right::read, Right::write, Right::script, Right::admin}) {
    if (right_name(right) == name) return right;
  }
  return std::nullopt;
}

bool may(const Users& users, const Bytes& user, Right right, BytesView bucket) {
  const auto at = users.find(user);
  return at != users.end() &&
         std::any_of(at->second.grants.begin(), at->second.grants.end(), [&](const Grant& grant) {
           return includes(grant.right, right) && matches(grant.buckets, bucket);
         });
}

Status validate(const Users& users) {
  if (users.size() > kUserCountMax) {
    return fail(ErrorCode::invalid_argument, "a cluster can have at most 1,024 users");
  }
  bool has_admin = users.empty();
  for (const auto& [name, user] : users) {
    const std::vector<Grant>& grants = user.grants;
    if (name.empty() || name.size() > kBucketNameBytesMax) {
      return fail(ErrorCode::invalid_argument, "a user name must have 1 to 255 bytes");
    }
    if (grants.empty() || grants.size() > kGrantCountMax) {
      return fail(ErrorCode::invalid_argument,
                  "user " + printable(name) + " has " + std::to_string(grants.size()) +
                      " grants; use 1 to 64, or a trailing * to match many buckets");
    }
    for (const Grant& grant : grants) {
      if (const Status valid = validate_grant(name, grant); !valid) return valid;
      has_admin = has_admin || grant.right == Right::admin;
    }
    if (!user.password_digest.empty() && user.password_digest.size() != kPasswordDigestBytes) {
      return fail(ErrorCode::invalid_argument, "a password must be given as its SHA-256 digest");
    }
  }
  if (has_admin) return {};
  return fail(
      ErrorCode::invalid_argument,
      "the change would leave no admin, and could not be undone; grant admin to a user first");
}

bool has_passwords(const Users& users) {
  return std::any_of(users.begin(), users.end(),
                     [](const auto& entry) { return !entry.second.password_digest.empty(); });
}

void write_users(const Users& users, ByteWriter& out) {
  out.varint(users.size());
  for (const auto& [name, user] : users) {
    out.string(name);
    out.varint(user.grants.size());
    for (const Grant& grant : user.grants) {
      out.fixed(static_cast<std::uint8_t>(grant.right));
      out.string(grant.buckets);
    }
  }
  if (!has_passwords(users)) return;
  for (const auto& [name, user] : users) out.string(user.password_digest);
}

Users read_users(bool with_passwords, ByteReader& in) {
  Users users;
  const std::size_t count = in.count(kUserBytesMin);
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    Bytes name(in.string());
    std::vector<Grant> grants(in.count(kGrantBytesMin));
    for (Grant& grant : grants) {
      grant.right = static_cast<Right>(in.fixed<std::uint8_t>());
      grant.buckets = Bytes(in.string());
      if (grant.right < Right::read || grant.right > Right::script) in.refuse();
    }
    const bool is_in_order =
        std::adjacent_find(grants.begin(), grants.end(), std::greater_equal<>()) == grants.end() &&
        (users.empty() || users.rbegin()->first < name);
    if (!is_in_order) in.refuse();
    users.emplace(std::move(name), User{std::move(grants), {}});
  }
  if (with_passwords) {
    for (auto& [name, user] : users) user.password_digest = Bytes(in.string());
    if (!has_passwords(users)) in.refuse();
  }
  if (!validate(users)) in.refuse();
  return users;
}

}  // namespace dynakv
