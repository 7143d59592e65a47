// The stored forms of receipts and fingerprints.

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "node/queues/queue/once/fingerprint_log.h"
#include "node/queues/queue/once/link_source.h"
#include "node/queues/queue/once/received_transfers.h"
#include "node/queues/queue/publishing/publisher_traits.h"

namespace warren::broker {
namespace {

TEST(ReceivedTransfers, ARowKeepsTheGapsBetweenNumbers) {
  ReceivedTransfers received, restored;
  received.add({7, 100, 100, {{1, 5}, {6, 7}}});
  EXPECT_EQ(received.encode(), std::string("\1\1\7\x64\2\1\4\1\1", 9));
  ASSERT_TRUE(restored.restore(received.encode()));
  EXPECT_TRUE(restored.contains(7, {100, 6}));
  EXPECT_FALSE(restored.contains(7, {100, 5})) << "number 6 has overtaken it";
  EXPECT_FALSE(restored.contains(7, {101, 6}));
  EXPECT_FALSE(restored.contains(8, {100, 6}));
}

TEST(ReceivedTransfers, NoNumberIsForgottenBetweenManyGaps) {
  for (const bool keeps_all : {true, false}) {
    codec::TransferReceipt receipt{.source = 7, .tenure = 100, .keeps_all_ranges = keeps_all};
    for (std::uint64_t number = 1; number < 70'000; number += 2)
      receipt.numbers.push_back({number, number + 1});
    ReceivedTransfers received;
    received.add(receipt);
    EXPECT_EQ(received.range_count(), keeps_all ? 35'000U : 32'768U)
        << "a copy of 0.8.0 must agree";
    EXPECT_EQ(received.contains(7, {100, 1}), keeps_all);
  }
}

TEST(ReceivedTransfers, ATruncatedRowIsRefused) {
  ReceivedTransfers received;
  received.add({7, 100, 100, {{1, 5}, {6, 7}}});
  const std::string row = received.encode();
  for (std::size_t size = 0; size < row.size(); ++size)
    EXPECT_FALSE(ReceivedTransfers().restore(row.substr(0, size))) << size;
}

TEST(ReceivedTransfers, ATenureStaysWhileItsSourceHasUnfinishedTransfersInIt) {
  constexpr std::uint64_t kTenures = 2 * ReceivedTransfers::kEndedTenuresKept.shipped();
  ReceivedTransfers received;
  for (std::uint64_t tenure = 1; tenure <= kTenures; ++tenure)
    received.add({7, tenure, 1, {{1, 2}}});
  EXPECT_TRUE(received.contains(7, {1, 1}));
  received.add({7, kTenures + 1, kTenures + 1, {{1, 2}}});
  EXPECT_FALSE(received.contains(7, {1, 1}));
  EXPECT_TRUE(received.contains(7, {kTenures, 1}));
  received.add({8, 1, 1, {{1, 2}}, {7}});
  EXPECT_FALSE(received.contains(7, {kTenures, 1})) << "its queue is deleted";
}

TEST(ReceivedTransfers, TheLinksOfANodeAreForgottenOnlyByItsLaterProcessesAndThenRefused) {
  struct Host : TransferHost {
    bool is_deleted(metadata::QueueUid) const override { return true; }
  } const host;
  ReceivedTransfers received;
  const auto take = [&](metadata::QueueUid source, std::uint64_t process) {
    const RecordRef record{0, 0};
    received.add(received.receipt_for({source, process, process, {}, {1}}, {&record, 1}, host));
  };
  take(link_source(1), 1);
  for (std::uint64_t other = 2; other < 200; ++other) {
    take(link_source(other), other);
    take(other, other);
  }
  EXPECT_TRUE(received.contains(link_source(1), {1, 1}));
  for (std::uint64_t process = 2; process < 20; ++process) take(link_source(1), process);
  EXPECT_FALSE(received.contains(link_source(1), {1, 1}));
  PublishBatch late(nullptr);
  late.terms =
      std::make_shared<PublishTerms>(PublishTerms{Transfer{link_source(1), 1, 1, {}, {1}}});
  EXPECT_TRUE(received.may_have_forgotten(late, host));
}

TEST(FingerprintLog, ItsRowsRestoreTheFingerprintsThatAreNotForgotten) {
  std::vector<codec::Fingerprint> all;
  for (std::uint32_t n = 0; n < 5'000; ++n) all.push_back({~std::uint64_t{n}, n, 1, 1'000 + n});
  FingerprintLog log, restored;
  log.add(all);
  ASSERT_TRUE(log.replay_forget(codec::encode_forget(2'100)));
  std::vector<std::pair<std::string, std::string>> rows;
  log.add_all_rows(rows);
  for (const auto& [key, value] : rows) ASSERT_TRUE(restored.restore(value));
  ASSERT_EQ(restored.size(), 2'900U);
  EXPECT_EQ(restored.at(0).high, all[2'100].high);
  EXPECT_EQ(restored.at(2'899).at, all.back().at);
  EXPECT_EQ(restored.count_before(3'200), 100U);
  EXPECT_FALSE(restored.restore(rows.front().second)) << "a row out of order";
}

TEST(FingerprintLog, ACopyWithoutMemoryCountsItsOldestFingerprintsAsBlanks) {
  MemoryAccount account;
  account.set_share(50'000);
  {
    FingerprintLog log, restored;
    log.set_account(&account);
    for (std::uint32_t n = 0; n < 10'000; ++n) {
      log.add(std::vector<codec::Fingerprint>{{n + 1, n, 2, 1'000 + n}});
      ASSERT_LE(account.used(), account.share() / 2);
    }
    EXPECT_GT(account.used(), account.share() / 4);
    ASSERT_TRUE(log.replay_forget(codec::encode_forget(3'000)));
    EXPECT_EQ(log.size(), 7'000U) << "all copies must agree";
    EXPECT_EQ(log.at(0).high, 0U);
    std::vector<std::pair<std::string, std::string>> rows;
    log.add_all_rows(rows);
    for (const auto& [key, value] : rows) ASSERT_TRUE(restored.restore(value));
    EXPECT_EQ(restored.size(), 7'000U);
    EXPECT_EQ(restored.blanks(), log.blanks());
    EXPECT_EQ(restored.at(6'999).high, 10'000U);
    ASSERT_TRUE(log.replay_forget(codec::encode_forget(6'990)));
    EXPECT_EQ(log.at(0).high, 9'991U);
  }
  EXPECT_EQ(account.used(), 0U);
}

TEST(PublisherTraits, AMoveForbidsDropsOnAnyNode) {
  for (const auto role : {PublisherTraits::Role::unknown, PublisherTraits::Role::mover})
    for (const bool forbids_drops : {false, true}) {
      const auto traits =
          PublisherTraits::decode(PublisherTraits{role, false, forbids_drops}.encode(5));
      EXPECT_EQ(traits.role, role);
      EXPECT_EQ(traits.forbids_drops, forbids_drops);
    }
}

TEST(PublisherTraits, TheirNumberMeansTheSameToThePreviousRelease) {
  using enum PublisherTraits::Role;
  EXPECT_EQ(PublisherTraits{}.encode(5), 0U);
  EXPECT_EQ((PublisherTraits{mover, true}.encode(5)), 2U);
  EXPECT_NE(PublisherTraits{publisher}.encode(5), PublisherTraits{publisher}.encode(6));
  for (const auto role : {publisher, consumer, worker, shovel})
    for (const bool is_stomp : {false, true}) {
      const std::uint32_t number = PublisherTraits{role, is_stomp}.encode(~std::uint64_t{0});
      EXPECT_EQ((number & 4) != 0, is_stomp);
      EXPECT_NE(number % 4, 2U) << "its fingerprint would pass for one of this release";
      EXPECT_EQ(PublisherTraits::decode(number).role, role);
      EXPECT_EQ(PublisherTraits::decode(number).is_stomp, is_stomp);
    }
  EXPECT_EQ(PublisherTraits::decode(0xFFFF'FFFF).role, publisher) << "the tag of a channel";
  EXPECT_EQ(PublisherTraits::decode(0x1234'5679).encode(5), 0x1234'5679U);
}

}  // namespace
}  // namespace warren::broker
