// A body that entries of many groups share crosses the network once, and means the same bytes.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "cluster/replica/frame_filler.h"
#include "cluster/replica/held_body.h"
#include "cluster/replica/recent_tails.h"
#include "tests/cluster/replica/bench_nodes.h"

namespace warren::replica {
namespace {

using Body = std::shared_ptr<const std::string>;

Body body_of(std::size_t bytes, char fill) {
  return std::make_shared<const std::string>(bytes, fill);
}

GroupMessage append_with(storage::GroupUid group, const Body& body, std::uint64_t to = 2) {
  raft::Append append;
  append.last_index = 1;
  append.entries.push_back({1, 1, raft::EntryKind::data, {body, "head", *body}});
  return {group, {raft::NodeId(1), raft::NodeId(to), 1, std::move(append)}};
}

std::vector<Frame> frames_of(std::vector<GroupMessage> mail, std::size_t frame_bytes) {
  FrameFiller filler(frame_bytes);
  filler.find_shared(mail);
  std::vector<Frame> frames;
  for (GroupMessage& message : mail) {
    if (!filler.fits(message)) frames.push_back(filler.take());
    filler.add(std::move(message));
  }
  frames.push_back(filler.take());
  return frames;
}

const raft::Slice& first_body(const Frame& frame, std::size_t message) {
  return std::get<raft::Append>(frame.messages.at(message).message.payload).entries.at(0).body;
}

Result<Frame> decoded(std::string bytes) {
  return decode_frame(std::make_shared<const std::string>(std::move(bytes)));
}

TEST(SharedBodiesTest, FrameHasEachSharedBodyOnceAndFollowerSharesIt) {
  const Body a = body_of(10'000, 'a'), b = body_of(10'000, 'b'), single = body_of(100, 's');
  const auto frames = frames_of({append_with(1, a), append_with(1, b), append_with(2, single),
                                 append_with(3, a), append_with(3, b)},
                                1'000);
  ASSERT_EQ(frames.size(), 1U) << "shared bodies do not count against the size of a frame";
  const std::string bytes = encode_frame(frames[0]).flat();
  EXPECT_LT(bytes.size(), 21'000U);
  const auto frame = decoded(bytes);
  ASSERT_TRUE(frame);
  EXPECT_EQ(first_body(*frame, 0).joined().bytes, "head" + *a);
  EXPECT_EQ(first_body(*frame, 4).joined().bytes, "head" + *b);
  EXPECT_EQ(first_body(*frame, 2).bytes, "head" + *single);
  EXPECT_EQ(static_cast<const void*>(first_body(*frame, 0).tail.data()),
            static_cast<const void*>(first_body(*frame, 3).tail.data()));
  EXPECT_EQ(encode_frame(*frame).flat(), bytes);
}

TEST(SharedBodiesTest, EveryFrameHasTheBodiesThatItsEntriesName) {
  const Body shared = body_of(5'000, 'a');
  const auto frames = frames_of(
      {append_with(1, shared), append_with(2, body_of(5'000, 's')), append_with(3, shared)}, 1'000);
  ASSERT_EQ(frames.size(), 3U);
  const auto last = decoded(encode_frame(frames[2]).flat());
  ASSERT_TRUE(last);
  EXPECT_EQ(first_body(*last, 0).joined().bytes, "head" + *shared);
}

TEST(SharedBodiesTest, BodyOfOneGroupIsNotSharedBecauseTwoPeersGetIt) {
  const Body body = body_of(5'000, 'a');
  EXPECT_TRUE(
      frames_of({append_with(1, body, 2), append_with(1, body, 3)}, 1 << 20)[0].bodies.empty());
}

TEST(SharedBodiesTest, RefusesTruncatedFrameAndUnknownBodyNumber) {
  const Body body = body_of(20, 'a');
  std::string bytes =
      encode_frame(frames_of({append_with(1, body), append_with(2, body)}, 1'000)[0]).flat();
  for (std::size_t n = 0; n < bytes.size(); ++n) EXPECT_FALSE(decoded(bytes.substr(0, n))) << n;
  ASSERT_TRUE(decoded(bytes));
  bytes.back() = 1;
  EXPECT_FALSE(decoded(bytes));
}

TEST(SharedBodiesTest, EntriesReadFromDiscShareAnEqualEndWhileItIsInUse) {
  RecentTails recent;
  std::string body(50'000, 'b');
  const auto read = [&](const std::string& head) {
    return recent.share(raft::Slice::of(head + body));
  };
  raft::Slice first = read("head"), second = read("a longer head");
  EXPECT_EQ(static_cast<const void*>(second.tail.data()),
            static_cast<const void*>(first.tail.data()));
  const std::weak_ptr<const void> row = first.owner;
  first = {};
  EXPECT_TRUE(second.joined().bytes == "a longer head" + body);
  body[25'000] = 'x';
  EXPECT_TRUE(read("head").joined().bytes == "head" + body);
  second = {};
  EXPECT_TRUE(row.expired());
}

TEST(SharedBodiesTest, NewestBodyOfAFanOutStaysCachedForTheSlowestFollower) {
  constexpr std::size_t kPiece = HeldBody::kLeastBytes;
  const Body body = body_of(3 * kPiece, 'a'), next = body_of(3 * kPiece, 'b');
  HeldBody held;
  std::uint64_t cached = 0;
  LogCache cache(cached);
  const auto piece = [&](std::size_t number) {
    return std::string_view(*body).substr(number * kPiece, kPiece);
  };
  for (std::size_t number = 0; number < 3; ++number) {
    held.note(1, piece(number), 0);
    cache.append({.index = number + 1, .term = 1, .body = {body, "head", piece(number)}});
  }
  EXPECT_EQ(held.evictable(cache, 3, 1, 0), 3U) << "only one group has the body";
  held.note(2, piece(0), 0);
  EXPECT_EQ(held.evictable(cache, 3, 1, 0), 1U);
  EXPECT_EQ(held.evictable(cache, 3, 3, 0), 3U);
  EXPECT_EQ(held.evictable(cache, 3, 1, HeldBody::kHoldMs), 3U);

  HeldBody later = held;
  later.note(3, *next, 0);
  EXPECT_EQ(later.evictable(cache, 3, 1, 0), 3U) << "a node holds one message";
  cache.append({.index = 4, .term = 1, .body = {next, std::string_view(*next).substr(0, 1 << 20)}});
  EXPECT_EQ(held.evictable(cache, 4, 1, 0), 1U);
  HeldBody many = held;
  for (storage::GroupUid group = 3; group <= 100; ++group) many.note(group, piece(0), 0);
  EXPECT_EQ(many.evictable(cache, 4, 1, 0), 4U) << "the groups share one allowance";
  cache.append({.index = 5, .term = 1, .body = {next, *next}});
  EXPECT_EQ(held.evictable(cache, 5, 1, 0), 5U) << "too much waits behind the body";
}

TEST(SharedBodiesTest, AllMembersApplyAndStoreTheWholeEntry) {
  constexpr storage::GroupUid kGroups = 12;
  testing::Nodes nodes(3);
  for (storage::GroupUid uid = 1; uid <= kGroups; ++uid) nodes.found(uid, 3);
  nodes.run(3'000);
  std::size_t sent = 0;
  nodes.lose = [&](const auto& frame) {
    sent += frame.frame->size();
    return false;
  };
  const Body body = body_of(100'000, 'b');
  for (storage::GroupUid uid = 1; uid <= kGroups; ++uid) {
    ASSERT_NE(nodes.leader(uid), 0);
    ReplicaNode& leader = nodes.replica(nodes.leader(uid));
    leader.propose(uid, leader.core(uid)->term(), {{body, "head", *body}},
                   [](const Result<raft::Index>& done) { EXPECT_TRUE(done); });
  }
  nodes.run(500);
  EXPECT_LE(sent / body->size(), 6U) << sent << " bytes between three pairs of nodes";
  for (int node = 1; node <= 3; ++node) ASSERT_TRUE(nodes.start(node));
  nodes.run(3'000);
  for (int node = 1; node <= 3; ++node)
    for (storage::GroupUid uid = 1; uid <= kGroups; ++uid)
      EXPECT_TRUE(nodes.machine(node, uid).items == std::vector{"head" + *body});
}

}  // namespace
}  // namespace warren::replica
