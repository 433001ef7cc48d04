// The outcomes of a partition's recent writes, so that a retry is answered and not applied again.
//
// A client reports which of its writes it has finished. Their receipts are replaced by ranges of
// numbers, in which late duplicates are refused. So the size depends on the writes in flight, not
// on the rate. A client's entry is dropped when none of its attempts can start any more.
//
// Lifetimes count down by the proposer's steady clock. A new proposer cannot compare that clock
// with its own, so it resumes from the lifetimes as they were last written.
//
//   receipts := clock_ms:varint count:varint client*
//   client   := id:u64 lifetime_ms:varint count:varint finished* count:varint receipt*
//   finished := first:varint end:varint
//   receipt  := sequence:varint outcome:string
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/bytes.h"
#include "dynakv/domain/strong/ticket.h"

namespace dynakv::strong {

/// Beyond this size of a partition's receipts, its writes are refused as overloaded.
inline constexpr std::size_t kReceiptBytesMax = std::size_t{32} << 20;

/// Every proposal carries the receipts. Beyond this size, even a write without effects drops those
/// that it can, and the client of a larger outcome should send one.
inline constexpr std::size_t kLargeReceiptBytes = std::size_t{32} << 10;

class Receipts {
 public:
  /// Marks the reader bad if the input is malformed.
  static Receipts decode(ByteReader& in);
  static void skip(ByteReader& in);
  void encode(ByteWriter& out) const;

  bool empty() const { return clients_.empty(); }
  /// About the size of the encoding.
  std::size_t bytes() const { return bytes_; }

  /// The client has finished this write, so the request is a late duplicate.
  bool is_finished(const Ticket& ticket) const;
  /// Null if the write has no receipt.
  const Bytes* find(const Ticket& ticket) const;
  /// Also drops the receipts that the ticket reports as finished.
  void add(const Ticket& ticket, Bytes outcome);
  /// Only drops those.
  void acknowledge(const Ticket& ticket);
  /// Drops what has outlived its lifetime. `is_same_clock`: the last call read the same clock.
  void advance(std::uint64_t clock_ms, bool is_same_clock);

 private:
  struct Client {
    /// The end of each range by its first number. Ranges do not touch.
    std::map<std::uint64_t, std::uint64_t> finished;
    std::uint64_t lifetime_ms = 0;
    std::map<std::uint64_t, Bytes> outcomes;
  };

  void finish(Client& client, SequenceRange range);

  std::uint64_t clock_ms_ = 0;
  std::map<std::uint64_t, Client> clients_;
  std::size_t bytes_ = 0;
};

}  // namespace dynakv::strong
