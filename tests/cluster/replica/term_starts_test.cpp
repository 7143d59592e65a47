// The terms that a group's record keeps of its log.

#include "cluster/raft/term_starts.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <string>

#include "cluster/replica/records.h"

namespace warren::replica {
namespace {

using raft::kTermStartsMax;
using raft::TermStarts;

/// A log whose entries from index 10 on have these terms.
TermStarts log_of(std::initializer_list<raft::Term> terms) {
  TermStarts starts;
  raft::Index index = 10;
  for (const raft::Term term : terms) starts.append(index++, term);
  return starts;
}

TEST(TermStartsTest, TermsAreKnownFromTheFirstNotedEntryOn) {
  const TermStarts starts = log_of({2, 2, 5, 6, 6});
  EXPECT_EQ(starts.term_at(9), std::nullopt);
  EXPECT_EQ(starts.term_at(11), 2U);
  EXPECT_EQ(starts.term_at(12), 5U);
  EXPECT_EQ(starts.term_at(14), 6U);
}

TEST(TermStartsTest, RemovedEntriesTakeTheirTermsWithThem) {
  TermStarts starts = log_of({2, 2, 5, 6, 6});
  starts.truncate(12);
  starts.append(12, 2);
  starts.append(13, 7);
  EXPECT_EQ(starts, log_of({2, 2, 2, 7}));
  starts.truncate(4);
  EXPECT_TRUE(starts.empty());
}

TEST(TermStartsTest, ACheckpointKeepsTheTermsOfTheEntriesBehindIt) {
  TermStarts starts = log_of({2, 2, 5, 6, 6});
  starts.compact(10);
  EXPECT_EQ(starts.term_at(11), 2U);
  starts.compact(11);
  EXPECT_EQ(starts.term_at(11), std::nullopt);
  EXPECT_EQ(starts.term_at(12), 5U);
  starts.compact(14);
  EXPECT_EQ(starts.term_at(12), std::nullopt);
  EXPECT_EQ(starts.term_at(15), 6U) << "the next entry of the same term";
}

TEST(TermStartsTest, ALogWithVeryManyTermsForgetsTheOldest) {
  TermStarts starts;
  for (raft::Index index = 1; index <= 200; ++index) starts.append(index, index + 1);
  EXPECT_EQ(starts.term_at(200 - kTermStartsMax), std::nullopt);
  EXPECT_EQ(starts.term_at(201 - kTermStartsMax), 202 - kTermStartsMax);
}

TEST(TermStartsTest, OnlyARecordWithTermsHasTheNewVersion) {
  GroupRecord record;
  record.log_uid = 3;
  record.base = {9, 2, raft::make_config({raft::NodeId(1), raft::NodeId(2)}), 4};
  EXPECT_EQ(encode_record(record).front(), 2);
  record.terms = log_of({2, 5});
  for (const raft::Index bare_to : {0U, 7U}) {
    record.bare_to = bare_to;
    const std::string bytes = encode_record(record);
    EXPECT_EQ(bytes.front(), 4);
    EXPECT_EQ(*decode_record(bytes), record);
    for (std::size_t size = 0; size < bytes.size(); ++size)
      EXPECT_FALSE(decode_record(bytes.substr(0, size)));
  }
}

TEST(TermStartsTest, StartsThatDoNotAscendAreRefused) {
  std::string bytes;
  ByteWriter out(bytes);
  out.u8(2);
  for (const std::uint64_t field : {12U, 5U, 10U, 6U}) out.u64(field);
  ByteReader in(bytes);
  EXPECT_EQ(TermStarts::decode(in), std::nullopt);
}

}  // namespace
}  // namespace warren::replica
