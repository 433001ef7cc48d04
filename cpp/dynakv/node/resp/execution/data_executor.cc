#include "dynakv/node/resp/execution/data_executor.h"

#include <algorithm>
#include <exception>
#include <map>
#include <utility>

#include "dynakv/node/resp/data/data_commands.h"
#include "dynakv/node/resp/execution/interpreter.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv::resp {
namespace {

bool is_refused_as(ErrorCode code, const Outcome& outcome) {
  const auto* failed = get_if<ErrorReply>(&outcome);
  return failed != nullptr && failed->error.code == code && !failed->in_doubt;
}

bool is_unknown_operation(const Outcome& outcome) {
  return is_refused_as(ErrorCode::version_mismatch, outcome);
}

}  // namespace

DataExecutor::DataExecutor(const Database& database, const Command& command,
                           std::span<const BytesView> arguments, RespWriter& reply,
                           CallContext* context)
    : database_(database),
      command_(command),
      arguments_(arguments),
      reply_(reply),
      context_(context),
      seed_(database.caller().service().random().next()) {}

Task<> DataExecutor::run() {
  const Caller& caller = database_.caller();
  const bool writes = command_.has(kWrite);
  if (command_.has(kScript)) {
    if (run_script_without_keys()) co_return;
  } else if (writes || (arguments_.size() > 2 && !command_.has(kEachKey))) {
    make_trial();
  }
  const bool has_two_keys = !command_.has(kEachKey) && command_.keys.last != command_.keys.first;
  // A command that may turn out to write nothing must not create the bucket.
  const bool spares_bucket = has_read_ && !command_.has(kStrict) && !database_.exists();
  if (has_two_keys || spares_bucket) co_return co_await run_here();

  const ShortList<std::size_t> parts = split();
  part_count_ = parts.size();
  if (writes && !database_.exists()) co_await caller.create_typed_bucket(database_.bucket());
  Pacer::Charge charge(database_.pacer());
  std::size_t count = kOperationWindow;
  for (std::span<const std::size_t> rest = parts; !rest.empty();) {
    if (writes && part_count_ > 1) co_await database_.pacer().pace();
    const auto window = rest.first(std::min(rest.size(), count));
    std::vector<AnyOperation> requests;
    requests.reserve(window.size());
    for (const std::size_t part : window) requests.push_back(request_for(part));
    std::vector<Outcome> outcomes;
    if (writes) {
      outcomes = co_await caller.service().run(caller.proof, requests);
    } else {
      outcomes = co_await database_.read_some(requests);
    }
    rest = rest.subspan(outcomes.size());
    count = next_read_window(outcomes.size());
    if (has_read_ && is_left_here(outcomes.front())) co_return co_await run_here();
    if (writes && std::ranges::any_of(outcomes, is_unknown_operation)) {
      co_await send_as_steps(window, outcomes);
    }
    if (writes) check_writes(outcomes);
    charge.set(read_bytes_in(outcomes));
    for (std::size_t i = 0; i < outcomes.size(); ++i) {
      if (!writes) co_await database_.pacer().pace();
      take(window[i], outcomes[i]);
    }
  }
}

bool DataExecutor::run_script_without_keys() {
  const std::size_t key_count = command_.keys_in(arguments_).size();
  if (key_count > 1) throw needs_strong_error("a script with several keys");
  has_read_ = command_.has(kWrite);
  dependence_ = Dependence::majority;
  if (key_count == 1) return false;
  TrialPartition nothing(database_.caller().wall(), database_.value_bytes_max());
  reply_.append(run_on(nothing, arguments_));
  return true;
}

void DataExecutor::make_trial() {
  TrialPartition trial(database_.caller().wall(), database_.value_bytes_max());
  try {
    run_on(trial, arguments_);
  } catch (const std::exception&) {
    if (!trial.has_read()) throw;
  }
  if (!command_.has(kWrite)) return;
  has_read_ = trial.has_read();
  if (trial.has_replaced_value()) order_ = WriteOrder::first_owner;
  if (has_read_ && !command_.has(kMerges)) {
    dependence_ = Dependence::majority;
  } else if (!trial.is_blind()) {
    dependence_ = Dependence::quorum;
  }
}

ShortList<std::size_t> DataExecutor::split() const {
  if (command_.has(kScript)) return {static_cast<std::size_t>(command_.keys.count_at) + 1};
  const auto first = static_cast<std::size_t>(command_.keys.first);
  const auto step = static_cast<std::size_t>(command_.keys.step);
  if (!command_.has(kEachKey)) return {first};
  ShortList<std::size_t> parts;
  for (std::size_t i = first; i < arguments_.size(); i += step) parts.push_back(i);
  if (!command_.has(kWrite)) return parts;
  // An invalid key fails the command before any other key is changed.
  const auto key_of = [this](std::size_t part) { return arguments_[part]; };
  for (const std::size_t part : parts)
    value_or_throw(validate_key(database_.bucket(), key_of(part)));
  // The operations run concurrently, so only the last write of a key is sent.
  std::ranges::reverse(parts);
  std::ranges::stable_sort(parts, {}, key_of);
  parts.erase(std::ranges::unique(parts, {}, key_of).begin(), parts.end());
  return parts;
}

ArgumentViews DataExecutor::arguments_for(std::size_t part) const {
  const auto own = command_.has(kEachKey)
                       ? arguments_.subspan(part, static_cast<std::size_t>(command_.keys.step))
                       : arguments_.subspan(1);
  ArgumentViews arguments{command_.name};
  arguments.insert(arguments.end(), own.begin(), own.end());
  return arguments;
}

AnyOperation DataExecutor::request_for(std::size_t part) const {
  Bytes operation = encode_command(arguments_for(part), reply_.is_resp3, seed_);
  if (!command_.has(kWrite)) {
    if (operation.size() > kReadOperationBytesMax || command_.has(kScript)) release(operation);
    OperationOptions options = database_.options();
    // An export is written to another key.
    options.accepts_one_owner = command_.name != BytesView("dynakv.export");
    return GetOperation{database_.bucket(), Bytes(arguments_[part]), options, std::move(operation)};
  }
  if (operation.size() > kOperationBytesMax)
    throw RequestFailed(operation_size_error(), has_changed_any_);
  return WriteOperation{
      .bucket = database_.bucket(),
      .key = Bytes(arguments_[part]),
      .kind = WriteKind::execute,
      .value = std::move(operation),
      .options = dependence_ == Dependence::majority ? OperationOptions() : database_.options(),
      .dependence = dependence_,
      .runs_scripts = command_.has(kScript),
      // A repeated condition would see the first attempt, and give the wrong reply.
      .is_idempotent = dependence_ != Dependence::majority &&
                       (command_.has(kIdempotent) || command_.has(kEachKey)),
      .order = order_};
}

Task<> DataExecutor::send_as_steps(std::span<const std::size_t> parts,
                                   std::span<Outcome> outcomes) const {
  const Caller& caller = database_.caller();
  std::vector<AnyOperation> requests;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (!is_unknown_operation(outcomes[i])) continue;
    StepList steps;
    TrialPartition trial(caller.wall(), database_.value_bytes_max(), &steps);
    run_on(trial, arguments_for(parts[i]));
    WriteOperation write = typed_write(database_.bucket(), arguments_[parts[i]], steps.operation);
    write.options = database_.options();
    requests.emplace_back(std::move(write));
  }
  std::vector<Outcome> answers = co_await caller.service().run(caller.proof, requests);
  auto answer = answers.begin();
  for (Outcome& outcome : outcomes) {
    if (is_unknown_operation(outcome)) outcome = std::move(*answer++);
  }
}

void DataExecutor::check_writes(std::span<const Outcome> outcomes) {
  const ErrorReply* failure = nullptr;
  for (const Outcome& outcome : outcomes) {
    const auto* failed = get_if<ErrorReply>(&outcome);
    has_changed_any_ = has_changed_any_ || failed == nullptr || failed->in_doubt;
    if (failure == nullptr) failure = failed;
  }
  if (failure != nullptr) throw RequestFailed(failure->error, has_changed_any_);
}

void DataExecutor::take(std::size_t part, Outcome& outcome) {
  if (const auto* written = get_if<WriteReply>(&outcome)) {
    if (!written->result.empty()) return take_result(written->result);
    TrialPartition replay(database_.caller().wall(), database_.value_bytes_max(), nullptr,
                          written->results);
    return merge(run_on(replay, arguments_for(part)));
  }
  const GetReply& got = reply_or_throw<GetReply>(outcome);
  if (got.is_result) return take_result(got.object);
  const BytesView key = arguments_[part];
  const auto snapshot = database_.snapshot(key, object_or_throw(outcome));
  database_.count_lookup(Key(snapshot->partition(), key).exists());
  if (part_count_ > 1) return merge(run_on(snapshot->partition(), arguments_for(part)));
  // Its reply may be large, so it is written in place.
  DataCall call{command_, arguments_, snapshot->partition(), reply_, seed_, context_};
  call.run();
}

void DataExecutor::take_result(BytesView result) {
  const auto status = static_cast<ResultStatus>(result.at(0));
  database_.count_lookup(status != ResultStatus::missed);
  if (status == ResultStatus::error) throw CommandError(Bytes(result.substr(1)));
  ByteReader in(result.substr(1));
  if (status == ResultStatus::published && context_ != nullptr)
    context_->publications = read_publications(in);
  merge(in.raw(in.left()));
}

// Integers add up, arrays of one element are joined, and of equal replies one is kept.
void DataExecutor::merge(BytesView encoded) {
  if (part_count_ == 1) return reply_.append(encoded);
  const std::size_t line_end = encoded.find("\r\n");
  const bool is_last = ++merged_count_ == part_count_;
  if (encoded.starts_with('*')) {
    if (merged_count_ == 1) reply_.array(part_count_);
    reply_.append(encoded.substr(line_end + 2));
  } else if (encoded.starts_with(':')) {
    sum_ += integer_argument(encoded.substr(1, line_end - 1));
    if (is_last) reply_.integer(sum_);
  } else if (is_last) {
    reply_.append(encoded);
  }
}

bool DataExecutor::is_left_here(const Outcome& outcome) const {
  return is_unknown_operation(outcome) ||
         (!command_.has(kStrict) && is_refused_as(ErrorCode::quorum_unavailable, outcome));
}

Task<> DataExecutor::run_here() {
  const DataService& service = database_.caller().service();
  const Instant deadline = service.now().steady + kServiceTimeout;
  const ArgumentViews keys = command_.keys_in(arguments_);
  OperationOptions options = database_.options();
  if (command_.has(kStrict))
    options = {.quorum = QuorumSize::majority(), .mode = QuorumMode::strict};
  std::map<BytesView, Object> objects;
  for (BytesView wanted = keys.front(); service.now().steady < deadline;) {
    Object object = co_await database_.fetch(wanted, options);
    objects[wanted] = std::move(object);
    FetchedPartition partition;
    for (const BytesView key : keys) {
      if (partition.contains(key)) continue;
      const bool is_fetched = objects.contains(key);
      partition.add(key, database_.snapshot(key, is_fetched ? objects[key] : Object()), is_fetched);
    }
    Bytes encoded;
    try {
      encoded = run_on(partition, arguments_);
    } catch (const FetchedPartition::Unfetched& unfetched) {
      wanted = unfetched.key;
      continue;
    }
    const bool is_done = co_await send_writes(partition);
    if (is_done) co_return reply_.append(encoded);
    objects.clear();
    wanted = keys.front();
  }
  throw RequestFailed(ErrorCode::overloaded,
                      "other clients kept changing the key; nothing was applied");
}

Task<bool> DataExecutor::send_writes(const FetchedPartition& partition) const {
  bool is_first = true;
  for (const FetchedPartition::Fetched* key : partition.written()) {
    TypedOperation operation = key->steps.operation;
    const Context* seen = nullptr;
    if (is_first && key->was_read && dependence_ == Dependence::majority) {
      const auto entry_count = static_cast<std::int64_t>(key->entry_count);
      operation.condition = TypedCondition::if_unchanged;
      operation.steps.insert(operation.steps.begin(),
                             {.kind = StepKind::expect_entries, .number = entry_count});
      seen = &key->snapshot->object().context();
    }
    try {
      const bool is_written = co_await database_.write(key->key, operation, seen);
      if (!is_written) co_return false;
    } catch (const RequestFailed& failed) {
      throw RequestFailed(failed.error, failed.in_doubt || !is_first);
    }
    is_first = false;
  }
  co_return true;
}

Bytes DataExecutor::run_on(Partition& partition, std::span<const BytesView> arguments) const {
  RespWriter reply;
  reply.is_resp3 = reply_.is_resp3;
  reply.bytes_max = reply_.bytes_max;
  if (context_ != nullptr) context_->publications.clear();
  DataCall call{command_, arguments, partition, reply, seed_, context_};
  call.run();
  return std::move(reply.bytes);
}

}  // namespace dynakv::resp
