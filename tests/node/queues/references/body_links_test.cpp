// Three nodes whose frames pass through BodyLinks, on a network that the test controls.
#include "node/queues/references/body_links.h"

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <tuple>

#include "base/crc32c.h"
#include "base/prng.h"
#include "node/message/message.h"
#include "node/queues/queue/log_codec.h"

namespace warren::references {
namespace {

constexpr std::size_t kSize = 20'000;
constexpr std::string_view kLost = "lost";
constexpr LogPlace kPlace{7, 3, 40};
using CopyState = LocalCopies::Found::State;

class FakeLoop final : public Scheduler {
 public:
  Millis steady_ms() const override { return now_; }
  Millis wall_ms() const override { return now_; }
  void defer(std::function<void()> work) override { after(0, std::move(work)); }
  void after(Millis delay, std::function<void()> work) override {
    timers_.emplace(now_ + delay, std::move(work));
  }
  void want_turn() override {}
  const Clock& exact_clock() const override { return *this; }
  void pass(Millis length) {
    const Millis end = now_ + length;
    while (!timers_.empty() && timers_.begin()->first <= end) {
      auto timer = timers_.extract(timers_.begin());
      now_ = timer.key();
      timer.mapped()();
    }
    now_ = end;
  }

 private:
  Millis now_{1'000};
  std::multimap<Millis, std::function<void()>> timers_;
};

/// One direction of one kind of traffic, to each peer.
class FakeLane final : public replica::Transport {
 public:
  void send(raft::NodeId to, std::string frame) override {
    bytes += frame.size();
    frames[to.value].push_back(std::move(frame));
  }
  std::size_t unsent_bytes(raft::NodeId) const override { return 0; }

  std::map<std::uint64_t, std::deque<std::string>> frames;
  std::size_t bytes{0};
};

class FakeCopies final : public LocalCopies {
 public:
  bool was_sent(raft::NodeId, const LogPlace&) const override { return true; }
  Found find(const LogPlace&, std::size_t) override { return found; }
  void load(std::function<void()> then) override { wake = std::move(then); }
  void trim(std::size_t) override {}
  std::size_t bytes() const override { return 0; }

  Found found;
  std::function<void()> wake;
};

struct Node {
  Node(FakeLoop& loop, std::uint64_t id)
      : links({loop, raft::NodeId(id), 1, replication, pipes,
               [this](raft::NodeId, Traffic, const HeldFrames::Frame& frame) {
                 received.emplace_back(frame ? std::string_view(*frame) : kLost);
               }}) {
    auto fake = std::make_unique<FakeCopies>();
    copies = fake.get();
    links.set_copies(std::move(fake));
  }

  FakeLane replication, pipes;
  std::vector<std::string> received;
  FakeCopies* copies{nullptr};
  BodyLinks links;
};

class BodyLinksTest : public ::testing::Test {
 protected:
  BodyLinksTest() {
    for (std::uint64_t id = 1; id <= 3; ++id) nodes_.emplace_back(loop_, id);
  }

  Node& node(std::uint64_t id) { return nodes_.at(id - 1); }
  FakeLane& lane(std::uint64_t from, Traffic traffic) {
    return traffic == Traffic::pipes ? node(from).pipes : node(from).replication;
  }
  std::string random_body(std::size_t size = kSize) {
    std::string body(size, '\0');
    for (char& c : body) c = static_cast<char>(prng_.next());
    return body;
  }
  /// Each record has another time of arrival, as it has on each node.
  std::string record_of(std::string_view body) {
    constexpr std::string_view kNoProperties("\0\0", 2);
    const BlockRef block = Block::make(broker::record_bytes(0, 1, 2, body.size()));
    broker::RecordHeader header{};
    header.body_size = static_cast<std::uint32_t>(body.size());
    header.timestamp_ms = prng_.next();
    body.copy(broker::append_record(*block, header, "", "q", kNoProperties), body.size());
    return std::string(block->bytes());
  }
  /// Returns the frame that the receiver must get.
  std::string send(std::uint64_t from, std::uint64_t to, Traffic traffic, std::string records,
                   const LogPlace& place = {}) {
    const auto owner = std::make_shared<const std::string>(std::move(records));
    Rope frame("head");
    frame.share(*owner, owner);
    frame.text().append("end");
    const DeliveredRecord delivered{owner->data(), place};
    if (place.entry != 0)
      node(from).links.pipes().send_records(raft::NodeId(to), frame, {&delivered, 1},
                                            owner->size());
    else if (traffic == Traffic::pipes)
      node(from).links.pipes().send_rope(raft::NodeId(to), frame);
    else
      node(from).links.replication().send_ordered(raft::NodeId(to), frame, {});
    return std::move(frame).flat();
  }
  bool carry(std::uint64_t from, std::uint64_t to, Traffic traffic) {
    auto frames = std::exchange(lane(from, traffic).frames[to], {});
    for (std::string& frame : frames)
      node(to).links.on_frame(raft::NodeId(from), traffic,
                              std::make_shared<std::string>(std::move(frame)));
    loop_.pass(0);
    return !frames.empty();
  }
  void carry_all() {
    for (bool moved = true; std::exchange(moved, false);)
      for (std::uint64_t from = 1; from <= 3; ++from)
        for (std::uint64_t to = 1; to <= 3; ++to)
          for (const Traffic traffic : {Traffic::replication, Traffic::pipes})
            moved |= carry(from, to, traffic);
  }
  /// How often a body of kSize has crossed the network.
  std::size_t transfers() const {
    std::size_t bytes = 0;
    for (const Node& each : nodes_) bytes += each.replication.bytes + each.pipes.bytes;
    return bytes / kSize;
  }
  /// Node 1 believes that node 2 has the body, but the frame with it is lost.
  std::string lose_body() {
    std::string body = random_body();
    send(1, 2, Traffic::replication, record_of(body));
    node(1).replication.frames.clear();
    return body;
  }

  FakeLoop loop_;
  Prng prng_{1};
  std::deque<Node> nodes_;
};

using Frames = std::vector<std::string>;

TEST_F(BodyLinksTest, AForwardedBodyReachesEachNodeOnce) {
  const std::string body = random_body();
  const std::string publish = send(1, 2, Traffic::pipes, record_of(body));
  carry_all();
  const std::string back = send(2, 1, Traffic::replication, record_of(body));
  const std::string entry = send(2, 3, Traffic::replication, record_of(body));
  const std::string delivery = send(2, 3, Traffic::pipes, record_of(body));
  carry_all();
  EXPECT_TRUE(node(1).received == Frames{back} && node(2).received == Frames{publish});
  EXPECT_TRUE(node(3).received == (Frames{entry, delivery}));
  EXPECT_EQ(transfers(), 2U);
  EXPECT_EQ(node(2).links.counts().saved_bytes, 2 * kSize);
}

TEST_F(BodyLinksTest, ANodeLearnsWhoElseWasSentABody) {
  const std::string body = random_body();
  send(1, 2, Traffic::pipes, record_of(body));
  send(1, 3, Traffic::pipes, record_of(body));
  carry_all();
  const std::string entry = send(3, 2, Traffic::replication, record_of(body));
  carry_all();
  EXPECT_TRUE(node(2).received.back() == entry);
  EXPECT_EQ(transfers(), 2U);
}

TEST_F(BodyLinksTest, BodiesAreFoundBehindTheHeadOfALogEntryAndBetweenSmallMessages) {
  const std::string known = random_body();
  send(1, 2, Traffic::pipes, record_of(known));
  const std::string entry =
      send(1, 2, Traffic::replication,
           broker::codec::encode_enqueue(1, 4, 0) + record_of("small") + record_of(known) +
               record_of(random_body()) + record_of(known));
  carry(1, 2, Traffic::pipes);
  carry_all();
  EXPECT_TRUE(node(2).received.back() == entry);
  EXPECT_EQ(transfers(), 2U);
}

TEST_F(BodyLinksTest, FramesWithSmallBodiesStayAsTheyAre) {
  const std::string body = random_body(kBodyBytesMin - 1);
  for (int i = 0; i < 2; ++i) {
    const std::string frame = send(1, 3, Traffic::pipes, record_of(body));
    EXPECT_TRUE(node(1).pipes.frames[3].back() == frame);
  }
  EXPECT_EQ(node(1).links.memory_bytes(), 0U);
}

TEST_F(BodyLinksTest, AnotherBodyWithTheSameChecksumIsSentInFull) {
  // Any bytes that end with their own checksum have the same checksum.
  const auto sealed = [this] {
    std::string body = random_body();
    const std::uint32_t checksum = crc32c(0, body);
    return body.append(reinterpret_cast<const char*>(&checksum), sizeof checksum);
  };
  const std::string first = sealed(), second = sealed();
  ASSERT_EQ(crc32c(0, first), crc32c(0, second));
  const Frames sent{send(1, 2, Traffic::pipes, record_of(first)),
                    send(1, 2, Traffic::pipes, record_of(second))};
  carry_all();
  EXPECT_TRUE(node(2).received == sent);
}

TEST_F(BodyLinksTest, AReferenceThatOvertakesItsBodyWaitsAndKeepsTheOrder) {
  const std::string body = random_body();
  const std::string entry = send(1, 2, Traffic::replication, record_of(body));
  const std::string delivery = send(1, 2, Traffic::pipes, record_of(body));
  const std::string small = send(1, 2, Traffic::pipes, record_of("small"));
  carry(1, 2, Traffic::pipes);
  EXPECT_TRUE(node(2).received.empty());
  carry_all();
  EXPECT_TRUE(node(2).received == (Frames{entry, delivery, small}));
  EXPECT_EQ(transfers(), 1U);
}

TEST_F(BodyLinksTest, AMissingBodyIsRequestedAndReferencesPause) {
  const std::string body = lose_body();
  const std::string delivery = send(1, 2, Traffic::pipes, record_of(body));
  carry_all();
  loop_.pass(2 * HeldFrames::kPatienceMs);
  carry_all();
  EXPECT_TRUE(node(2).received == Frames{delivery});
  EXPECT_GT(node(1).links.counts().sent(Purpose::missing_bodies), kSize);
  send(1, 2, Traffic::pipes, record_of(body));
  EXPECT_GT(node(1).pipes.frames[2].back().size(), kSize);
  loop_.pass(500);
  send(1, 2, Traffic::pipes, record_of(body));
  EXPECT_LT(node(1).pipes.frames[2].back().size(), kBodyBytesMin);
}

TEST_F(BodyLinksTest, AFrameIsReportedLostIfItsBodyHasGoneFromTheSenderToo) {
  send(1, 2, Traffic::replication, record_of(lose_body()));
  const std::string next = send(1, 2, Traffic::replication, record_of("small"));
  loop_.pass(2 * BodyWindow::kKeptMs);
  carry_all();
  loop_.pass(2 * HeldFrames::kPatienceMs);
  carry_all();
  EXPECT_TRUE(node(2).received == (Frames{std::string(kLost), next}));
}

TEST_F(BodyLinksTest, AFrameIsReportedLostIfNoAnswerComes) {
  send(1, 2, Traffic::pipes, record_of(lose_body()));
  carry_all();
  loop_.pass(2 * HeldFrames::kAnswerMs);
  EXPECT_EQ(node(2).received, Frames{std::string(kLost)});
  EXPECT_EQ(node(2).links.memory_bytes(), 0U);
}

TEST_F(BodyLinksTest, ABrokenStreamDropsTheWaitingFramesAndTheKnowledgeOfThePeer) {
  const std::string body = lose_body();
  send(1, 2, Traffic::pipes, record_of(body));
  carry_all();
  node(1).links.on_peer_down(raft::NodeId(2));
  node(2).links.on_peer_down(raft::NodeId(1));
  const std::string again = send(1, 2, Traffic::pipes, record_of(body));
  carry_all();
  EXPECT_TRUE(node(2).received == Frames{again});
}

TEST_F(BodyLinksTest, AnOldBodyIsReadFromTheLocalCopy) {
  const std::string body = random_body();
  node(2).copies->found = {CopyState::reading};
  const std::string delivery = send(1, 2, Traffic::pipes, record_of(body), kPlace);
  carry_all();
  EXPECT_TRUE(node(2).received.empty());
  node(2).copies->found = {CopyState::found, raft::Slice::of(body)};
  std::exchange(node(2).copies->wake, nullptr)();
  EXPECT_TRUE(node(2).received == Frames{delivery});
  EXPECT_EQ(transfers(), 0U);
  EXPECT_LT(node(1).links.counts().sent(Purpose::delivery), kBodyBytesMin);
}

TEST_F(BodyLinksTest, TheLeaderSendsTheBodyIfTheCopyIsAbsentDamagedBehindOrSlow) {
  for (const CopyState state :
       {CopyState::absent, CopyState::found, CopyState::behind, CopyState::reading}) {
    node(2).received.clear();
    node(2).copies->found = {state, raft::Slice::of(random_body())};
    const std::string delivery = send(1, 2, Traffic::pipes, record_of(random_body()), kPlace);
    EXPECT_LT(node(1).pipes.frames[2].back().size(), kBodyBytesMin);
    carry_all();
    EXPECT_EQ(node(2).received.empty(), state == CopyState::behind || state == CopyState::reading);
    loop_.pass(2 * HeldFrames::kPatienceMs);
    carry_all();
    EXPECT_TRUE(node(2).received == Frames{delivery});
    loop_.pass(10'000);
  }
}

TEST_F(BodyLinksTest, TheWindowKeepsToItsShareAndIsEmptyWhenIdle) {
  constexpr std::size_t kShare = 4 << 20;
  for (Node& each : nodes_) each.links.set_memory_share(kShare);
  for (int i = 0; i < 200; ++i) {
    send(1, 2, Traffic::replication, record_of(random_body()));
    carry_all();
  }
  for (const std::uint64_t id : {1U, 2U}) {
    EXPECT_GT(node(id).links.memory_bytes(), kShare / 8);
    EXPECT_LT(node(id).links.memory_bytes(), kShare / 4 + 2 * kSize);
  }
  loop_.pass(2 * BodyWindow::kKeptMs);
  EXPECT_EQ(node(1).links.memory_bytes() + node(2).links.memory_bytes(), 0U);
}

TEST_F(BodyLinksTest, MalformedEnvelopesAreDropped) {
  const std::string body = random_body(kBodyBytesMin);
  send(1, 2, Traffic::replication, record_of(body) + record_of(body));
  const std::string good = node(1).replication.frames[2].front();
  for (std::size_t cut = 1; cut < 140; ++cut) {
    std::string changed = good;
    changed[good.size() - cut] = static_cast<char>(~changed[good.size() - cut]);
    for (const std::string& frame : {changed, good.substr(0, good.size() - cut)})
      node(2).links.on_frame(raft::NodeId(1), Traffic::replication,
                             std::make_shared<std::string>(frame));
    loop_.pass(2 * BodyWindow::kKeptMs);
  }
  EXPECT_GT(node(2).links.counts().lost_frames, 140U);
  EXPECT_EQ(node(2).links.memory_bytes(), 0U);
}

}  // namespace
}  // namespace warren::references
