#include "dynakv/sim/workloads/strong_bank.h"

#include <string>
#include <utility>

#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv {
namespace {

/// Each is one character of this.
constexpr BytesView kAccounts = "abcdefgh";

/// A value is the balance, a space and a unique number.
int balance_in(const Bytes& value) { return value.empty() ? 0 : std::stoi(value); }

}  // namespace

WriteOperation StrongBank::operation_of(const strong::Transaction& request) const {
  return {.bucket = keyspace_,
          .key = key_,
          .kind = WriteKind::transact,
          .value = strong::encode_transaction(request).value(),
          .is_read_only = request.has_reads()};
}

void StrongBank::use(int client) {
  Random& random = caller_.random();
  const auto visit = std::make_shared<Visit>(Visit{client});
  const std::uint64_t choice = random.below(10);
  if (choice == 0) {
    visit->transaction.snapshot = strong::kNewSnapshot;
    visit->transaction.ends_snapshot = true;
  }
  if (choice >= 2) {
    const std::size_t from = random.below(kAccounts.size());
    visit->from = kAccounts[from];
    visit->to = kAccounts[(from + 1 + random.below(kAccounts.size() - 1)) % kAccounts.size()];
  }
  choice < 4 ? read_page(visit, {}) : read_account(visit, visit->from);
}

void StrongBank::read_all(const std::function<void(bool)>& ended) {
  read_page(std::make_shared<Visit>(Visit{.ended = ended, .overload_retries = 50}), {});
}

void StrongBank::delete_all(const std::function<void(bool)>& ended) {
  strong::Transaction request;
  for (const char account : kAccounts) request.writes.push_back({Bytes(1, account), true});
  caller_.start(0, operation_of(request), [ended](const checks::StrongCall& call, const Body&) {
    ended(call.end == checks::StrongCall::End::succeeded);
  });
}

void StrongBank::read(const std::shared_ptr<Visit>& visit, const strong::Transaction& request,
                      Result then) {
  caller_.start(visit->client, operation_of(request),
                [this, visit, request, then = std::move(then)](const checks::StrongCall& call,
                                                               const Body& outcome) {
                  if (const auto* reply = get_if<WriteReply>(&outcome)) {
                    auto result = strong::decode_result(reply->result).value();
                    visit->transaction.validated_at = result.state;
                    return then(call, std::move(result));
                  }
                  const auto* refusal = get_if<ErrorReply>(&outcome);
                  if (refusal != nullptr && refusal->error.code == ErrorCode::overloaded &&
                      visit->overload_retries-- > 0) {
                    return read(visit, request, then);
                  }
                  caller_.history().add(name_, call, {visit->seen});
                  visit->ended(false);
                });
}

void StrongBank::read_account(const std::shared_ptr<Visit>& visit, const Bytes& account) {
  strong::Transaction request = visit->transaction;
  request.read = account;
  read(visit, request, [=, this](const checks::StrongCall& call, strong::TransactionResult result) {
    const auto [value, version] =
        strong_value_of(result.items.empty() ? BytesView() : result.items.front().object);
    visit->seen[account] = value;
    visit->transaction.checks.push_back({account, version});
    caller_.history().add(name_, call, {visit->seen});
    account == visit->from ? read_account(visit, visit->to) : commit(visit);
  });
}

void StrongBank::read_page(const std::shared_ptr<Visit>& visit, const Bytes& start) {
  strong::Transaction request = visit->transaction;
  request.range = {.start = start,
                   .count_max = static_cast<std::uint32_t>(caller_.random().between(1, 8))};
  read(visit, request,
       [=, this](const checks::StrongCall& call, const strong::TransactionResult& page) {
         for (const char account : kAccounts) {
           const Bytes name(1, account);
           if (name >= start && (page.next.empty() || name < page.next)) visit->seen[name] = {};
         }
         for (const auto& [name, object] : page.items)
           visit->seen[name] = strong_value_of(object).first;
         strong::Transaction& transaction = visit->transaction;
         if (transaction.snapshot == strong::kNewSnapshot) visit->first_call = call;
         transaction.snapshot = page.snapshot;
         if (page.snapshot == 0)
           transaction.range_checks.push_back({start, page.next, page.digest});
         caller_.history().add(name_, page.snapshot != 0 ? visit->first_call : call, {visit->seen});
         if (!page.next.empty()) return read_page(visit, page.next);
         int total = 0;
         for (const auto& [name, value] : visit->seen) total += balance_in(value);
         if (total != 0)
           caller_.report("the balances of " + name_ + " add up to " + std::to_string(total));
         visit->from.empty() ? visit->ended(true) : commit(visit);
       });
}

void StrongBank::commit(const std::shared_ptr<Visit>& visit) {
  const int available = balance_in(visit->seen[visit->from]);
  const int amount = available != 0 && caller_.random().chance(2, 3) ? available : 1;
  checks::StrongStep step{visit->seen};
  for (const auto& [account, change] : {std::pair(visit->from, -amount), {visit->to, amount}}) {
    const int balance = balance_in(visit->seen[account]) + change;
    Bytes& value = step.written[account];
    if (balance != 0)
      value = std::to_string(balance) + " #" + std::to_string(caller_.unique_number());
    visit->transaction.writes.push_back({account, balance == 0, value});
  }
  caller_.start(visit->client, operation_of(visit->transaction),
                [this, step](const checks::StrongCall& call, const Body&) {
                  caller_.history().add(name_, call, step);
                });
}

}  // namespace dynakv
