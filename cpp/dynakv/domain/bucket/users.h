// Users: who may read, write or administer. A client is a user by the name in its certificate, or
// by a password.
//
// They are a part of the layout, so that all nodes agree on them. A cluster without users lets
// everybody do everything who has a certificate.
//
// Passwords are made by dynakv: 160 random bits. So nobody finds one by trying, not even who reads
// its digest in the layout, which every client may (docs/internals/security.md).
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"

namespace dynakv {

/// Each includes those before it. The values are stored.
enum class Right : std::uint8_t {
  read = 1,
  write = 2,
  /// Runs Lua scripts.
  script = 4,
  /// Of all buckets: members, properties, users, backups.
  admin = 3,
};

std::string_view right_name(Right right);
/// Nothing when no right has this name.
std::optional<Right> find_right(std::string_view name);

struct Grant {
  Right right = Right::read;
  /// The name of a bucket; or, with `*` behind, the beginning of the names of several.
  Bytes buckets;

  auto operator<=>(const Grant&) const = default;
};

struct User {
  /// In order and each once.
  std::vector<Grant> grants;
  /// SHA-256 of the password; empty: there is none.
  Bytes password_digest;

  bool operator==(const User&) const = default;
};

using Users = std::map<Bytes, User>;

inline constexpr std::size_t kPasswordDigestBytes = 32;

inline constexpr std::size_t kUserCountMax = 1024;
inline constexpr std::size_t kGrantCountMax = 64;

/// Whether one of the user's grants allows this. `bucket`: empty for what concerns all of them.
bool may(const Users& users, const Bytes& user, Right right, BytesView bucket);

/// Errors: invalid_argument, for names and patterns that cannot be, and when there are users but
/// nobody could change them.
Status validate(const Users& users);

bool has_passwords(const Users& users);

/// users     := count:varint (name:string count:varint (right:u8 buckets:string)*)* passwords?
/// passwords := digest:string*                     one for each user; empty: none
void write_users(const Users& users, ByteWriter& out);
/// Marks the reader bad when they are not in order, or not valid.
Users read_users(bool with_passwords, ByteReader& in);

}  // namespace dynakv
