#include "dynakv/node/disk/backups.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "dynakv/adapters/system/system_directories.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/messages/admin/backup_messages.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {
namespace {

/// The name of one folder, and nothing that leads out of it.
bool is_good_name(BytesView name) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  return !name.empty() && name.front() != '.' && name.size() <= kBackupNameBytesMax &&
         std::all_of(name.begin(), name.end(), is_plain);
}

/// The age in seconds that a report of a complete cluster backup gives; nothing for other names.
std::optional<std::uint64_t> reported_age(BytesView name) {
  constexpr BytesView kPrefix = ".completed-";
  if (!name.starts_with(kPrefix)) return std::nullopt;
  std::uint64_t age = 0;
  const char* end = name.data() + name.size();
  const auto parsed = std::from_chars(name.data() + kPrefix.size(), end, age);
  if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
  return age;
}

}  // namespace

void Backups::begin(const Origin& client, const BackupRequest& request) {
  const auto refuse = [&](ErrorCode code, std::string message) {
    answers_.emplace_back(ShortList<NodeId>{client.node}, client.request,
                          Body(refused(code, std::move(message))));
  };
  if (const auto age = reported_age(request.name)) {
    const Status recorded = last_backup_.record(*age);
    if (!recorded) return refuse(recorded.error().code, recorded.error().message);
    answers_.emplace_back(ShortList<NodeId>{client.node}, client.request, Body(BackupReply{}));
    return;
  }
  if (!is_good_name(request.name)) {
    return refuse(ErrorCode::invalid_argument,
                  "a backup name must have 1 to 100 letters, digits, dots, hyphens or underscores, "
                  "and must not begin with a dot");
  }
  if (!store_.is_on_disk()) {
    return refuse(ErrorCode::invalid_argument,
                  "the node keeps its data in memory, and has nothing to back up");
  }
  if (helper_ == nullptr) {
    const auto work = [this] { return save(); };
    helper_ = std::make_unique<Helper>("dynakv backup", work, notify_);
  }
  if (helper_->is_busy()) {
    return refuse(ErrorCode::overloaded,
                  "another backup is in progress on this node; wait for it to finish");
  }
  client_ = client;
  target_ = directory_ + "/" + request.name;
  helper_->request();
}

Status Backups::save() {
  auto created = create_private_directory(directory_);
  if (created) created = create_private_directory(target_);
  if (!created) return fail(created.error());
  if (!*created) return fail(ErrorCode::invalid_argument, target_ + " exists; choose another name");
  const std::string copy = store_directory(target_);
  Status saved = store_.save_copy(copy);
  if (saved) {
    (void)close_to_others(copy);  // the enclosing directory protects it in any case
    saved = sync_directory(copy);
  }
  if (saved) saved = sync_ancestors(copy);
  std::error_code ignored;
  if (!saved) std::filesystem::remove_all(target_, ignored);
  return saved;
}

std::vector<Send> Backups::take_answers() {
  if (const auto result = helper_ == nullptr ? std::nullopt : helper_->take_result()) {
    Body answer = *result ? Body(BackupReply{target_}) : Body(refused(result->error()));
    answers_.emplace_back(ShortList<NodeId>{client_.node}, client_.request, std::move(answer));
  }
  return std::exchange(answers_, {});
}

}  // namespace dynakv
