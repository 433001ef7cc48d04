#include "dynakv/domain/strong/receipts.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "dynakv/domain/strong/head.h"

namespace dynakv::strong {
namespace {

Ticket ticket_of(std::uint64_t sequence, std::uint64_t finished_below = 0) {
  return {.client = 7, .sequence = sequence, .finished_below = finished_below, .lifetime_ms = 8000};
}

TEST(Receipts, FinishedWritesAreReplacedByOneNumber) {
  Receipts receipts;
  receipts.add(ticket_of(1, 1), "one");
  const std::size_t bytes_of_one = receipts.bytes();
  for (std::uint64_t sequence = 2; sequence < 100; ++sequence) {
    receipts.add(ticket_of(sequence, sequence), "new");
  }
  EXPECT_EQ(receipts.bytes(), bytes_of_one);
  EXPECT_TRUE(receipts.is_finished(ticket_of(98)));
  EXPECT_FALSE(receipts.is_finished(ticket_of(99)));
  EXPECT_EQ(receipts.find(ticket_of(1)), nullptr);
  EXPECT_NE(receipts.find(ticket_of(99)), nullptr);
}

TEST(Receipts, AWriteThatWaitsDoesNotKeepTheLaterOnes) {
  Head head;
  Receipts& receipts = head.receipts;
  for (std::uint64_t sequence = 2; sequence < 100; ++sequence) {
    Ticket ticket = ticket_of(sequence, 1);
    ticket.finished = {{sequence > 50 ? 51U : 2U, sequence}};
    if (sequence != 50) receipts.add(ticket, "a reply");
  }
  receipts = decode_head(encode_head(head)).value().receipts;
  EXPECT_LT(receipts.bytes(), 50U);
  for (const std::uint64_t sequence : {1U, 50U, 99U})
    EXPECT_FALSE(receipts.is_finished(ticket_of(sequence)));
  for (const std::uint64_t sequence : {2U, 48U, 51U, 98U})
    EXPECT_TRUE(receipts.is_finished(ticket_of(sequence)));
}

TEST(Receipts, OutlastTheirTicketUnderAFasterClock) {
  Receipts receipts;
  receipts.add(ticket_of(1), "one");
  receipts.advance(16'000, true);
  EXPECT_NE(receipts.find(ticket_of(1)), nullptr);
  receipts.advance(16'200, true);
  EXPECT_TRUE(receipts.empty());
  EXPECT_EQ(receipts.bytes(), 0U);
}

TEST(Receipts, AnotherClockResumesFromTheStoredLifetime) {
  Head head;
  head.receipts.add(ticket_of(1), "one");
  head.receipts.advance(5000, true);
  Receipts inherited = decode_head(encode_head(head)).value().receipts;
  inherited.advance(1'000'000, false);
  inherited.advance(1'011'000, true);
  EXPECT_NE(inherited.find(ticket_of(1)), nullptr);
  inherited.advance(1'011'200, true);
  EXPECT_TRUE(inherited.empty());
}

}  // namespace
}  // namespace dynakv::strong
