#include "dynakv/node/api/entity_tags.h"

#include <charconv>
#include <utility>

#include "dynakv/domain/strong/record.h"
#include "dynakv/node/api/documents.h"
#include "dynakv/node/api/preconditions.h"

namespace dynakv::api {
namespace {

WriteOperation if_version_is(WriteOperation write, strong::Stamp version) {
  write.precondition = Precondition::if_context;
  write.has_context = true;
  write.context = strong::context_of(version);
  write.context_scope = context_scope(write.bucket, write.key);
  return write;
}

}  // namespace

std::string entity_tag(strong::Stamp version) { return '"' + std::to_string(version) + '"'; }

std::optional<strong::Stamp> version_of_tag(BytesView tag) {
  strong::Stamp version = 0;
  if (tag.size() > 2) std::from_chars(tag.data() + 1, tag.data() + tag.size(), version);
  const bool is_possible = version != 0 && std::in_range<std::int64_t>(version);
  return is_possible && tag == entity_tag(version) ? std::optional(version) : std::nullopt;
}

void add_entity_tag(const Object& object, HttpAnswer& answer) {
  if (object.kind() != ObjectKind::strong || answer.status != 200) return;
  answer.fields.emplace_back("ETag", entity_tag(strong::version_in(object.context())));
}

Task<Outcome> run_under_tags(RoutedCall& call, WriteOperation write) {
  if (write.has_context || write.precondition != Precondition::none) {
    refuse("If-Match and If-None-Match exclude a context and overwrite");
  }
  const auto only = version_of_tag(call.request.field("if-match").value_or(""));
  if (only && !call.request.field("if-none-match")) {
    write = if_version_is(std::move(write), *only);
    co_return co_await call.caller.run(std::move(write));
  }
  // Any other condition is evaluated on a read, and the write then requires that version.
  const Duration timeout =
      write.options.timeout == Duration{} ? kServiceTimeout : write.options.timeout;
  const Instant end = call.caller.service().now().steady + timeout;
  const auto time_left = [&] {
    const Duration left = end - call.caller.service().now().steady;
    if (left > Duration{}) return left;
    throw RequestFailed(ErrorCode::timeout, "the key kept changing; nothing was written");
  };
  while (true) {
    GetOperation get{write.bucket, write.key, {.timeout = time_left()}};
    Outcome found = co_await call.caller.run(std::move(get));
    const strong::Stamp version = strong::version_in(object_or_throw(found).context());
    if (!do_tags_hold(call.request, version != 0 ? entity_tag(version) : "")) {
      throw RequestFailed(ErrorCode::condition_failed,
                          "If-Match or If-None-Match failed; nothing was written");
    }
    WriteOperation attempt = if_version_is(write, version);
    attempt.options.timeout = time_left();
    Outcome outcome = co_await call.caller.run(std::move(attempt));
    const auto* error = get_if<ErrorReply>(&outcome);
    if (error == nullptr || error->error.code != ErrorCode::condition_failed) co_return outcome;
  }
}

}  // namespace dynakv::api
