#include "dynakv/protocol/messages/rights.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/shell_word.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/messages/admin/inspection_messages.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/client/watch_messages.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/messages/messages.h"

namespace dynakv {
namespace {

struct RightsByMessage {
  NeededRight operator()(const Hello&) const { return {}; }
  NeededRight operator()(const Refusal&) const { return {}; }
  NeededRight operator()(const LayoutRequest&) const { return {}; }
  NeededRight operator()(const GetRequest& request) const {
    return {Right::read, request.head.bucket};
  }
  NeededRight operator()(const MultiGet& request) const {
    return {Right::read, request.terms.head.bucket};
  }
  NeededRight operator()(const WriteRequest& request) const {
    // A merge may contain anything, and undo what others have written.
    if (request.kind == WriteKind::merge) return {Right::admin, {}};
    if (request.runs_scripts) return {Right::script, request.head.bucket};
    return {request.is_read_only ? Right::read : Right::write, request.head.bucket};
  }
  NeededRight operator()(const ItemRangeRequest& request) const {
    return {Right::read, request.head.bucket};
  }
  NeededRight operator()(const FeedRequest& request) const { return {Right::read, request.bucket}; }
  NeededRight operator()(const WatchRequest& request) const {
    return {Right::read, request.bucket};
  }
  NeededRight operator()(const ScanRequest& request) const {
    return {Right::read, request.question.bucket};
  }
  NeededRight operator()(const StatusRequest& request) const {
    if (request.reclaims_space) return {Right::admin, {}};
    if (request.bucket.empty() && !request.wants_report) return {};
    return {Right::read, request.bucket};
  }
  NeededRight operator()(const TransferNotice&) const { return {}; }
  NeededRight operator()(const RangeRequest&) const { return {Right::read, {}}; }
  template <typename Other>
  NeededRight operator()(const Other&) const {
    return {Right::admin, {}};
  }
};

bool has_given_password(const Layout* layout, const ClientProof& proof) {
  if (layout == nullptr) return false;
  const auto user = layout->users.find(proof.user);
  return user != layout->users.end() && !user->second.password_digest.empty() &&
         user->second.password_digest == proof.password_digest;
}

std::string name_of(const ClientProof& proof) {
  return user_of(proof).empty() ? "(anonymous)" : printable(user_of(proof));
}

/// The command that grants exactly this right. Empty if there is none: a name cannot be typed, or
/// the bucket's would be taken for a pattern.
std::string grant_command(BytesView user, Right right, BytesView bucket) {
  if (user.empty() || printable(user, user.size()) != user ||
      printable(bucket, bucket.size()) != bucket || bucket.find('*') != BytesView::npos) {
    return {};
  }
  const std::string words = " " + shell_word(user) + " " + std::string(right_name(right));
  const std::string option = bucket.empty() ? "" : " --buckets " + shell_word(bucket);
  return "dynakv user grant" + (user.starts_with('-') ? option + " --" + words : words + option);
}

std::string refusal_text(const ClientProof& proof, Right right, BytesView bucket) {
  const std::string verb =
      right == Right::script ? "run scripts in" : std::string(right_name(right));
  const std::string refusal = name_of(proof) + " may not " +
                              (right == Right::admin ? "administer the cluster"
                               : bucket.empty()      ? verb + " all buckets"
                                                     : verb + " the bucket " + printable(bucket));
  const std::string command =
      grant_command(user_of(proof), right, right == Right::admin ? "" : bucket);
  const std::string advised = refusal + "; an admin can allow it with: " + command;
  // A truncated command would grant something else.
  if (!command.empty() && advised.size() <= kErrorTextBytesMax) return advised;
  return refusal + "; ask an admin for that right";
}

/// A change from a client with an outdated layout does not count: that client retries it.
bool removes_last_user(const Layout* layout, const LayoutChange& change) {
  if (layout == nullptr || layout->users.empty() || has_users(change.layout)) return false;
  const auto proposed = decode_layout(change.layout);
  return proposed && proposed->version > layout->version;
}

}  // namespace

Status check_proof(const Layout* layout, const ClientProof& proof) {
  if (!proof.user.empty() && !has_given_password(layout, proof)) {
    // The same for all, or it would tell who the users are.
    return fail(
        ErrorCode::auth,
        "wrong user or password; an admin can reset the password with: dynakv user passwd USER");
  }
  if (!proof.user.empty() || !proof.names.empty()) return {};
  return fail(ErrorCode::auth,
              "this cluster requires a user name and password, or a client certificate");
}

NeededRight right_for(const Body& body) { return visit_message(RightsByMessage{}, body); }

Status check_right(const Layout* layout, const ClientProof& proof, const NeededRight& needed) {
  if (!proof.user.empty()) {
    if (const Status known = check_proof(layout, proof); !known) return known;
  }
  if (!needed.right || layout == nullptr || layout->users.empty()) return {};
  const BytesView bucket = bucket_of_keyspace(needed.bucket);
  const auto is_allowed = [&](const Bytes& name) {
    return may(layout->users, name, *needed.right, bucket);
  };
  // A login names the user; a certificate on the same connection adds no rights.
  if (proof.user.empty() ? std::any_of(proof.names.begin(), proof.names.end(), is_allowed)
                         : is_allowed(proof.user)) {
    return {};
  }
  return fail(ErrorCode::auth, refusal_text(proof, *needed.right, bucket));
}

Status check_right(const Layout* layout, const ClientProof& proof, const Body& body) {
  const auto* change = get_if<LayoutChange>(&body);
  if (change != nullptr && proof.names.empty() && proof.user.empty() && has_users(change->layout)) {
    return fail(
        ErrorCode::invalid_argument,
        "this cluster does not use TLS, so it cannot authenticate users; start its nodes with tls");
  }
  if (const Status allowed = check_right(layout, proof, right_for(body)); !allowed) return allowed;
  if (change == nullptr || !removes_last_user(layout, *change)) return {};
  return fail(ErrorCode::invalid_argument,
              "the last admin cannot be removed, because a cluster without users gives every "
              "certificate all rights; grant admin to another user first");
}

bool LoginChanges::follow(const Layout* layout) {
  if (layout == nullptr || std::exchange(version_, layout->version) == layout->version ||
      layout->users == users_) {
    return false;
  }
  earlier_users_ = std::exchange(users_, layout->users);
  return true;
}

bool LoginChanges::has_revoked(const ClientProof& proof) const {
  if (!proof.user.empty()) {
    const auto user = users_.find(proof.user);
    return user == users_.end() || user->second.password_digest != proof.password_digest;
  }
  const auto is_among = [&proof](const Users& users) {
    return std::ranges::any_of(proof.names,
                               [&users](const Bytes& name) { return users.contains(name); });
  };
  return is_among(earlier_users_) && !is_among(users_);
}

}  // namespace dynakv
