// The stream protocol's access to a stream: publishing, chunks, tracking and consumer groups.

#include <zlib.h>

#include <deque>
#include <map>
#include <numeric>

#include "base/bytes.h"
#include "cluster/replica/records.h"
#include "node/backup/message_section.h"
#include "node/message/contents_slice.h"
#include "node/protocols/stream/access/chunk_reader.h"
#include "node/protocols/stream/access/group_member.h"
#include "node/protocols/stream/access/stream_handle.h"
#include "node/protocols/stream/access/unconfirmed_packs.h"
#include "node/queues/contents/slice_loader.h"
#include "node/queues/stream/kept_references.h"
#include "node/queues/stream/pack_messages.h"
#include "tests/node/queues/stream/stream_fixture.h"

namespace warren::broker::test {
namespace {

using namespace stream_protocol;
using Texts = std::vector<std::string>;
using At = ReadFrom::At;

std::string simple_entry(std::string_view message) {
  std::string entry;
  ByteWriter(entry).str32(message);
  return entry;
}

std::string gzipped(const std::string& plain) {
  z_stream stream{};
  EXPECT_EQ(deflateInit2(&stream, 6, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
  std::string packed(plain.size() + 100, '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(plain.data()));
  stream.avail_in = static_cast<uInt>(plain.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  EXPECT_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return packed;
}

std::string sub_entry(const Texts& messages, int compression) {
  std::string plain, entry;
  for (const std::string& message : messages) plain += simple_entry(message);
  ByteWriter out(entry);
  out.u8(static_cast<std::uint8_t>(0x80 + 16 * compression));
  out.u16(static_cast<std::uint16_t>(messages.size()));
  out.u32(static_cast<std::uint32_t>(plain.size()));
  out.str32(compression == 1 ? gzipped(plain) : plain);
  return entry;
}

TEST(PackMessagesTest, DecompressionIsCountedAlsoIfTheBatchProvesInvalid) {
  std::string entry = sub_entry({std::string(1'000'000, 'x')}, 1);
  entry[2] = 2;  // It claims two messages.
  EntryPack pack;
  pack.data = entry;
  PackMessages messages(pack, 0, "s", 0);
  const auto message = messages.take();
  ASSERT_TRUE(message.record);
  EXPECT_LT(message.record->size(), 10'000U);
  EXPECT_GE(messages.take_inflated_bytes(), 1'000'000U);
  EXPECT_EQ(messages.take_inflated_bytes(), 0U);
}

class StreamAccess : public StreamTest {
 protected:
  struct Subscriber {
    std::vector<ReadChunk> chunks;
    std::unique_ptr<ChunkReader> reader;
    bool ended{false};
    std::vector<std::uint64_t> offsets() const {
      std::vector<std::uint64_t> firsts;
      firsts.reserve(chunks.size());
      for (const ReadChunk& chunk : chunks) firsts.push_back(chunk.first_offset);
      return firsts;
    }
  };
  struct Member {
    std::vector<bool> roles;
    std::unique_ptr<GroupMember> member;
  };

  StreamLink link() {
    return {std::shared_ptr<QueueEndpoint>(std::shared_ptr<void>(), queue_.get()), &host_.clock,
            [this] { return ++holder_; },
            [this](std::function<void()> work) { later_.push_back(std::move(work)); }};
  }
  void settle_all() {
    for (run(); !later_.empty(); run())
      for (const auto& work : std::exchange(later_, {})) work();
  }
  /// The messages are the publishing ids as text. They are kept in `bytes`.
  static std::vector<PublishedEntry> entries_of(const std::vector<std::uint64_t>& ids,
                                                std::optional<std::string_view> filter,
                                                std::deque<std::string>& bytes) {
    std::vector<PublishedEntry> entries;
    entries.reserve(ids.size());
    for (const std::uint64_t id : ids)
      entries.push_back({id, filter, bytes.emplace_back(simple_entry(std::to_string(id))), 1});
    return entries;
  }
  void send(StreamHandle& handle, std::string_view reference, const std::vector<std::uint64_t>& ids,
            std::optional<std::string_view> filter = std::nullopt) {
    std::deque<std::string> bytes;
    const auto entries = entries_of(ids, filter, bytes);
    handle.publish(reference, entries, [this](bool stored) { confirms_ += stored ? 1 : 0; });
  }
  void send(std::string_view reference, const std::vector<std::uint64_t>& ids,
            std::optional<std::string_view> filter = std::nullopt) {
    StreamHandle handle(link());
    send(handle, reference, ids, filter);
    settle_all();
  }
  /// Sends a frame of the publisher "p", and returns whether it is confirmed.
  bool stores_after(std::uint64_t predecessor, const std::vector<std::uint64_t>& ids) {
    std::deque<std::string> bytes;
    const PublishBatchRef batch(new PublishBatch(nullptr));
    batch->block = make_pack("p", entries_of(ids, std::nullopt, bytes), 0, predecessor);
    batch->count = 1;
    const RecordRef only{0, 0};
    queue_->publish(*batch, {&only, 1});
    settle_all();
    EXPECT_TRUE(batch->settled());
    return batch->rejected.empty();
  }
  Subscriber& subscribe(const ReadOptions& options, std::uint32_t credit = 100) {
    Subscriber& one = subscribers_.emplace_back();
    one.reader = std::make_unique<ChunkReader>(
        link(), options, credit,
        ChunkReader::Events{[](QueueError error) { EXPECT_EQ(error, QueueError::none); },
                            [&one](const ReadChunk& chunk) { one.chunks.push_back(chunk); },
                            [&one] { one.ended = true; }});
    settle_all();
    return one;
  }
  Subscriber& subscribe(At at, std::uint64_t value = 0) {
    ReadOptions options;
    options.from = {at, value};
    return subscribe(options);
  }
  Member& join(std::int32_t partition = -1) {
    host_.clock.advance(1);
    Member& one = members_.emplace_back();
    one.member = std::make_unique<GroupMember>(
        link(), "g", partition,
        GroupMember::Events{[](QueueError) {}, [&one](bool active) { one.roles.push_back(active); },
                            [] {}});
    settle_all();
    return one;
  }
  StreamFacts facts(std::string_view reference) {
    StreamHandle handle(link());
    StreamFacts found;
    found.next_offset = UINT64_MAX;
    handle.query(reference, [&](const Result<StreamFacts>& answer) { found = *answer; });
    settle_all();
    EXPECT_NE(found.next_offset, UINT64_MAX) << "no answer came";
    return found;
  }

  std::vector<std::function<void()>> later_;
  std::deque<Subscriber> subscribers_;
  std::deque<Member> members_;
  int confirms_{0};
};

using Offsets = std::vector<std::uint64_t>;
using Roles = std::vector<bool>;

TEST_F(StreamAccess, AFrameIsConfirmedOnlyAfterItsCommit) {
  StreamHandle handle(link());
  send(handle, "", {1, 1});
  for (const auto& work : std::exchange(later_, {})) work();
  EXPECT_EQ(confirms_, 0);
  settle_all();
  EXPECT_EQ(confirms_, 1);
  EXPECT_EQ(read("first"), (Texts{"1", "1"}));
}

TEST_F(StreamAccess, IdsThatAreNotAboveTheHighestAreConfirmedAndDropped) {
  {
    StreamHandle handle(link());
    send(handle, "p", {0, 1, 1, 2});
    send(handle, "p", {1, 2, 3});  // The first frame is not committed yet.
    send(handle, "p", {3});
    send(handle, "q", {0});
    settle_all();
  }
  lead();
  send("p", {2, 3, 7, 5});
  EXPECT_EQ(confirms_, 5);
  EXPECT_EQ(read("first"), (Texts{"0", "1", "2", "3", "0", "7"}));
  EXPECT_EQ(facts("p").sequences.at("p"), 7U);
  EXPECT_TRUE(facts("other").sequences.empty());
}

TEST_F(StreamAccess, AnIdThatALostLeaderDidNotCommitCanBeStoredAgain) {
  {
    StreamHandle handle(link());
    send(handle, "p", {1});
  }
  lead();
  send("p", {1});
  EXPECT_EQ(read("first"), Texts{"1"});
}

TEST_F(StreamAccess, NoFrameOvertakesOneThatNeverReachedTheLeader) {
  EXPECT_FALSE(stores_after(0, {1})) << "0 is a publishing id like any other";
  send("p", {0});
  EXPECT_FALSE(stores_after(1, {2}));
  host_.clock.advance(3'600'000);
  lead();
  EXPECT_FALSE(stores_after(1, {2})) << "neither time nor a new leader opens the way";
  EXPECT_TRUE(stores_after(0, {1}));
  EXPECT_TRUE(stores_after(1, {1, 2, 9}));
  EXPECT_TRUE(stores_after(5, {10})) << "the predecessor was a duplicate";
  EXPECT_EQ(read("first"), (Texts{"0", "1", "2", "9", "10"}));
}

TEST_F(StreamAccess, NoFrameOvertakesOneThatWasLostWithItsLeader) {
  {
    StreamHandle handle(link());
    send(handle, "p", {1});
  }
  lead();
  EXPECT_FALSE(stores_after(1, {2}));
  StreamHandle handle(link());
  send(handle, "p", {1});
  EXPECT_TRUE(stores_after(1, {2})) << "the predecessor need not be committed yet";
  EXPECT_EQ(read("first"), (Texts{"1", "2"}));
}

class StreamFences : public StreamAccess {
 protected:
  StreamLink fenced_link(const Clock* clock = nullptr) {
    StreamLink fenced = link();
    if (clock != nullptr) fenced.clock = clock;
    return fenced;
  }
  std::uint64_t last_id(StreamHandle& handle) {
    std::uint64_t id = UINT64_MAX;
    handle.query_and_fence("p", [&id](const Result<StreamFacts>& facts) {
      id = facts->sequences.contains("p") ? facts->sequences.at("p") : 0;
    });
    settle_all();
    return id;
  }
  void send_refused(StreamHandle& handle, const std::vector<std::uint64_t>& ids) {
    log_.refuses = true;
    send(handle, "p", ids);
    settle_all();
    log_.refuses = false;
  }
  void resend(StreamHandle& handle) {
    handle.resend_held();
    settle_all();
  }
};

TEST_F(StreamFences, HeldMessagesAreNotStoredAfterAnotherConnectionHasAskedForTheLastId) {
  StreamHandle old(fenced_link()), fresh(fenced_link());
  send(old, "p", {1});
  send_refused(old, {2, 3});
  host_.clock.advance(1);
  EXPECT_EQ(last_id(fresh), 1U);
  resend(old);
  EXPECT_TRUE(old.is_fenced());
  send(fresh, "p", {2});
  settle_all();
  resend(old);
  EXPECT_EQ(read("first"), (Texts{"1", "2"}));
  EXPECT_EQ(confirms_, 2);
}

TEST_F(StreamFences, APackThatWasLongUnderWayIsRefusedAlsoByALaterLeader) {
  std::deque<std::string> bytes;
  const PublishBatchRef late(new PublishBatch(nullptr));
  late->block = make_pack("p", entries_of({1}, std::nullopt, bytes), 0, std::nullopt,
                          static_cast<std::uint64_t>(host_.clock.wall_ms() + kFenceGraceMs));
  late->count = 1;
  host_.clock.advance(kFenceGraceMs + 1);
  {
    StreamHandle fresh(fenced_link());
    EXPECT_EQ(last_id(fresh), 0U);
  }
  lead();
  const RecordRef only{0, 0};
  queue_->publish(*late, {&only, 1});
  EXPECT_EQ(late->rejected.size(), 1U);
  StreamIndex restored;
  for (const auto& [key, value] : machine_.index()->changed_rows())
    ASSERT_TRUE(restored.restore(key, value.value_or(""))) << key;
  EXPECT_EQ(restored.fences().find("p"), static_cast<std::uint64_t>(host_.clock.wall_ms()));
}

TEST_F(StreamFences, AQueryBeforeAMessageDoesNotStopItWhateverTheClocksSay) {
  const ManualClock slow = host_.clock;
  host_.clock.advance(60'000);
  StreamHandle publisher(fenced_link(&slow)), asker(fenced_link());
  EXPECT_EQ(last_id(asker), 0U);
  host_.clock.advance(1);
  for (const std::uint64_t id : {1, 2, 3}) send(publisher, "p", {id});
  settle_all();
  resend(publisher);
  EXPECT_FALSE(publisher.is_fenced());
  EXPECT_EQ(read("first"), (Texts{"1", "2", "3"}));
}

TEST_F(StreamFences, AFrameThatWaitedUnreadPassesOnlyTheFenceOfItsOwnConnection) {
  StreamHandle old(fenced_link()), fresh(fenced_link());
  EXPECT_EQ(last_id(fresh), 0U);
  std::deque<std::string> bytes;
  const auto count = [this](bool) { ++confirms_; };
  old.publish("p", entries_of({1, 2}, std::nullopt, bytes), count, kFenceGraceMs + 1);
  settle_all();
  resend(old);
  EXPECT_TRUE(old.is_fenced());
  EXPECT_FALSE(old.resend_held()) << "a fence is not an outage";
  fresh.publish("p", entries_of({1}, std::nullopt, bytes), count, kFenceGraceMs + 1);
  settle_all();
  EXPECT_EQ(read("first"), Texts{"1"});
  EXPECT_EQ(confirms_, 1);
}

TEST_F(StreamFences, WaitingMessagesAreReportedOnceWhileTheQueryHasNoAnswer) {
  StreamHandle handle(fenced_link());
  send_refused(handle, {1});
  int reports = 0;
  for (int tick = 0; tick < 4; ++tick) reports += handle.resend_held() ? 1 : 0;
  EXPECT_EQ(reports, 1);
  settle_all();
  EXPECT_FALSE(handle.resend_held());
}

TEST_F(StreamFences, HeldMessagesAreStoredIfOnlyAnOperatorHasLooked) {
  StreamHandle old(fenced_link());
  send_refused(old, {1});
  host_.clock.advance(1'000);
  EXPECT_TRUE(facts("p").sequences.empty());
  resend(old);
  EXPECT_EQ(read("first"), Texts{"1"});
}

/// Packs with one entry each, and the ids of those that were sent and confirmed.
class HeldPacks : public testing::Test {
 protected:
  using Ids = std::vector<std::uint64_t>;

  void add(std::uint64_t id) {
    const std::string bytes = simple_entry("x");
    const PublishedEntry entry{id, "red", bytes, 1};
    packs_.add(make_pack("p", {&entry, 1}, 0, packs_.highest_id()), id,
               [this, id](bool) { confirmed_.push_back(id); });
  }
  void answer(bool stored) {
    if (const auto done = packs_.answered(stored)) done(true);
  }
  Ids take_sent() { return std::exchange(sent_, {}); }

  Ids sent_, confirmed_;
  std::optional<std::uint64_t> last_predecessor_;
  UnconfirmedPacks packs_{[this](const BlockRef& block) {
    const EntryPack pack = read_pack(MessageView(block->data())).value_or(EntryPack{});
    EXPECT_TRUE(pack.passes({"red"}, false));
    sent_.push_back(pack.id(0));
    last_predecessor_ = pack.predecessor;
  }};
};

TEST_F(HeldPacks, ARefusedPackIsStoredBeforeAllLaterOnes) {
  for (const std::uint64_t id : {1, 2, 3}) add(id);
  EXPECT_EQ(take_sent(), (Ids{1, 2, 3}));
  EXPECT_EQ(packs_.held_bytes(), 0U);
  answer(true);
  answer(false);
  add(4);
  EXPECT_FALSE(packs_.resend(0)) << "pack 3 is still in flight";
  answer(true);
  EXPECT_EQ(confirmed_, Ids{1});
  EXPECT_GT(packs_.held_bytes(), 0U);

  EXPECT_TRUE(packs_.resend(0));
  answer(false);
  EXPECT_FALSE(packs_.resend(0));
  EXPECT_EQ(take_sent(), (Ids{2, 2}));
  EXPECT_EQ(last_predecessor_, std::nullopt) << "the stream may have forgotten the reference";
  answer(true);
  EXPECT_EQ(take_sent(), (Ids{3, 4}));
  EXPECT_EQ(last_predecessor_, 3U);
  EXPECT_EQ(packs_.held_bytes(), 0U);
  answer(true);
  answer(true);
  EXPECT_EQ(confirmed_, (Ids{1, 2, 3, 4}));
  EXPECT_TRUE(packs_.empty());
}

TEST_F(HeldPacks, ALongBacklogIsSentInPortions) {
  Ids all(1000);
  std::iota(all.begin(), all.end(), 1);
  add(1);
  answer(false);
  for (const std::uint64_t id : std::span(all).subspan(1)) add(id);
  packs_.resend(0);
  answer(true);
  EXPECT_LT(sent_.size(), 200U);
  for (std::size_t n = 1; n < all.size(); ++n) answer(true);
  EXPECT_EQ(confirmed_, all);
}

TEST(EntryPackFormat, ThePredecessorIsOptionalAndLeavesTheFilterValuesWhole) {
  const std::string bytes = simple_entry("x");
  const PublishedEntry one{8, "red", bytes, 1};
  for (const auto predecessor : {std::optional<std::uint64_t>(), std::optional<std::uint64_t>(7)}) {
    const BlockRef block = make_pack("p", {&one, 1}, 0, predecessor);
    const MessageView record(block->data());
    const EntryPack pack = read_pack(record).value_or(EntryPack{});
    EXPECT_EQ(record.native().bytes.size(), predecessor ? 34U : 26U);
    EXPECT_EQ(pack.predecessor, predecessor);
    EXPECT_EQ(pack.values, std::string_view("\0\3red", 5));
  }
}

TEST_F(StreamAccess, AHugeFrameBecomesSeveralChunksWithOneConfirm) {
  send("p", [] {
    std::vector<std::uint64_t> ids(kPackEntriesMax + 2);
    std::iota(ids.begin(), ids.end(), 0);
    return ids;
  }());
  EXPECT_EQ(confirms_, 1);
  EXPECT_EQ(subscribe(At::first).offsets(), (Offsets{0, kPackEntriesMax}));
}

TEST_F(StreamAccess, TrackingOutlivesRetentionAndACheckpoint) {
  settings({-1, 0, 1});
  StreamHandle handle(link());
  send("p", {41});
  handle.store_offset("c", 9);
  handle.store_offset("c", 4);
  handle.store_offset("gone", 1);
  handle.store_offset("gone", std::nullopt);
  for (int n = 0; n < 3; ++n) send("", {1});
  EXPECT_EQ(machine_.index()->messages(), 1U);
  const StreamFacts all = facts("");
  EXPECT_EQ(all.offsets, (decltype(all.offsets){{"c", 4}}));
  EXPECT_EQ(all.sequences, (decltype(all.sequences){{"p", 41}}));
  StreamIndex restored;
  for (const auto& [key, value] : machine_.index()->changed_rows())
    if (value) {
      ASSERT_TRUE(restored.restore(key, *value)) << key;
    }
  EXPECT_EQ(restored.offsets().find("c"), 4U);
  EXPECT_EQ(restored.offsets().find("gone"), std::nullopt);
  EXPECT_EQ(restored.sequences().find("p"), 41U);
}

TEST_F(StreamAccess, APublisherReferenceLastsAsLongAsItsMessages) {
  constexpr std::size_t kReferences = TrackedNumbers::kMost + 200;
  settings({-1, -1, 100'000});
  StreamHandle handle(link());
  for (std::size_t n = 0; n < kReferences; ++n) {
    send(handle, std::to_string(n), {1});
    if (n % 50 == 0) settle_all();
  }
  settle_all();
  send("0", {1});
  EXPECT_EQ(machine_.index()->messages(), kReferences) << "the repetition is left out";
  EXPECT_EQ(facts("").sequences.size(), kReferences);

  settings({-1, 0, 100'000});
  settle_all();
  const std::uint64_t left = machine_.index()->messages();
  ASSERT_LT(left, kReferences);
  EXPECT_EQ(facts("").sequences.size(), left);
  send(std::to_string(kReferences - left), {1});
  EXPECT_EQ(machine_.index()->next(), kReferences + 1);
}

TEST_F(StreamAccess, AStreamWithTooManyReferencesTakesOnlyKnownPublishers) {
  TrackedNumbers& ids = machine_.index()->sequences();
  ids.set(kKeepingReference, 0, 1);
  for (std::size_t n = 0; n < kPublisherReferencesMax; ++n) ids.set(std::to_string(n), 1, 1);
  StreamHandle handle(link());
  send(handle, "new", {1});
  settle_all();
  EXPECT_TRUE(handle.is_fenced());
  EXPECT_EQ(machine_.index()->messages(), 0U);
  send("0", {1, 2});
  EXPECT_EQ(machine_.index()->messages(), 1U);
}

TEST_F(StreamAccess, ReferencesCountInTheMemoryBudgetAndStopWhenTheirShareIsUsedUp) {
  static MemoryAccount account;  // It outlives the fixture.
  machine_.charge_to(&account);
  TrackedNumbers& ids = machine_.index()->sequences();
  ids.set(kKeepingReference, 0, 1);
  for (std::size_t n = 0; n < TrackedNumbers::kMost; ++n)
    ids.set(std::to_string(n) + std::string(200, 'x'), 1, 1);
  (void)machine_.index()->changed_rows();
  account.set_share(MemoryAccount::kUnlimited);
  send("known", {1});
  EXPECT_GT(account.used(), TrackedNumbers::kMost * 250);
  account.set_share(account.used());
  StreamHandle handle(link());
  send(handle, "new", {1});
  settle_all();
  EXPECT_TRUE(handle.is_fenced());
  send("known", {2});
  EXPECT_EQ(machine_.index()->messages(), 2U);
  (void)machine_.restore(replica::NoRows(), 0);
  EXPECT_EQ(account.used(), 0U);
}

TEST(TrackedNumbersBound, TheReferencesWrittenLongestAgoAreDropped) {
  TrackedNumbers numbers('o');
  for (std::uint64_t n = 0; n < TrackedNumbers::kMost; ++n) numbers.set(std::to_string(n), n, n);
  EXPECT_EQ(numbers.set("0", 5, TrackedNumbers::kMost), 0U);
  EXPECT_EQ(numbers.set("new", 6, TrackedNumbers::kMost + 1), 100U);
  EXPECT_EQ(numbers.all().size(), TrackedNumbers::kMost - 99);
  EXPECT_EQ(numbers.find("101"), 101U);
  EXPECT_EQ(numbers.find("0"), 5U);
  EXPECT_EQ(numbers.find("1"), std::nullopt);
}

TEST_F(StreamAccess, AChunkIsTheFrameAsItCame) {
  send("p", {1, 2});
  send("p", {2, 3, 4});
  const auto& chunks = subscribe(At::first).chunks;
  ASSERT_EQ(chunks.size(), 2U);
  EXPECT_EQ(chunks[0].data, simple_entry("1") + simple_entry("2"));
  EXPECT_EQ(chunks[1].data, simple_entry("3") + simple_entry("4"));
  for (const ReadChunk& chunk : chunks) {
    EXPECT_EQ(chunk.entries, 2);
    EXPECT_EQ(chunk.records, 2U);
    EXPECT_EQ(chunk.committed_chunk_id, 2U);
    EXPECT_EQ(chunk.crc,
              crc32_z(0, reinterpret_cast<const Bytef*>(chunk.data.data()), chunk.data.size()));
  }
}

class LateChunks : public StreamAccess {
 protected:
  /// The newest messages are never joined.
  void add_newest() { send("", std::vector<std::uint64_t>(256, 0), "newest"); }
  const Subscriber& replay(std::size_t joined_bytes, const Texts& filters = {}) {
    ReadOptions options;
    options.from.at = At::first;
    options.joined_bytes = joined_bytes;
    options.filters = filters;
    Subscriber& one = subscribe(options, 1'000);
    one.reader.reset();
    return one;
  }
};

TEST_F(LateChunks, NeighboursArriveAsOneChunkWithAValidChecksum) {
  for (const std::uint64_t id : {1, 3, 5}) send("", {id, id + 1});
  publish({"a"});
  publish({"b", "c"});
  add_newest();
  send("", {7});
  send("", {8});
  const Subscriber& reader = replay(1'000);
  ASSERT_EQ(reader.offsets(), (Offsets{0, 6, 9, 265, 266}));
  std::string joined;
  for (const char* text : {"1", "2", "3", "4", "5", "6"}) joined += simple_entry(text);
  EXPECT_EQ(reader.chunks[0].data, joined);
  EXPECT_EQ(reader.chunks[0].entries, 6);
  EXPECT_EQ(reader.chunks[1].entries, 3);
  EXPECT_EQ(reader.chunks[0].wall_ms, host_.clock.wall_ms());
  EXPECT_EQ(reader.chunks[0].committed_chunk_id, 266U);
  for (const ReadChunk& chunk : reader.chunks)
    EXPECT_EQ(chunk.crc,
              crc32_z(0, reinterpret_cast<const Bytef*>(chunk.data.data()), chunk.data.size()));
  EXPECT_EQ(replay(20).offsets(), (Offsets{0, 4, 6, 7, 9, 265, 266}));
  EXPECT_EQ(replay(0).chunks.size(), 8U);
}

TEST_F(LateChunks, APauseASubEntryAndAFilterEachEndAJoinedChunk) {
  for (const char* value : {"a", "a", "b", "a"}) send("", {1}, value);
  host_.clock.advance(1);
  send("", {1}, "a");
  StreamHandle handle(link());
  const std::string batch = sub_entry({"x"}, 0);
  handle.publish("", std::vector<PublishedEntry>{{1, "a", batch, 1}}, {});
  send("", {1}, "a");
  add_newest();
  EXPECT_EQ(replay(1'000).offsets(), (Offsets{0, 4, 5, 6, 7}));
  EXPECT_EQ(replay(1'000, {"a"}).offsets(), (Offsets{0, 3, 4, 5, 6}));
}

TEST_F(LateChunks, APackWithMoreRecordsThanEntriesGoesAlone) {
  send("", {1});
  StreamHandle handle(link());
  const std::string simple = simple_entry("x"), batch = sub_entry({"y", "z"}, 0);
  handle.publish("", std::vector<PublishedEntry>{{1, {}, simple, 1}, {2, {}, batch, 2}}, {});
  send("", {1});
  add_newest();
  EXPECT_EQ(replay(1'000).offsets(), (Offsets{0, 1, 4, 5}));
}

TEST_F(LateChunks, ASecondReaderWithAFilterReadsOnlyItsChunksAndTheLastOne) {
  for (int n = 0; n < 200; ++n) send("", {1}, n == 70 || n == 150 ? "rare" : "usual");
  publish({"without a value"});
  send("", {1}, "usual");
  EXPECT_EQ(replay(0, {"usual"}).chunks.size(), 199U);
  log_.read_count = 0;
  EXPECT_EQ(replay(0, {"rare"}).offsets(), (Offsets{70, 150}));
  EXPECT_EQ(log_.read_count, 4U);  // A reader also opens the chunk at which it starts.
  EXPECT_EQ(replay(0, {"rare", ""}).offsets(), (Offsets{70, 150, 200}));
  EXPECT_EQ(replay(0).chunks.size(), 202U);

  EXPECT_GT(budget_.used(), 0U);
  budget_.set_limit(0);
  static_cast<ServedQueue&>(*queue_).shrink_if_idle();
  EXPECT_EQ(budget_.used(), 0U);
}

TEST_F(StreamAccess, ReadersBeginWithAWholeChunk) {
  EXPECT_EQ(facts("x").first_chunk_id, -1);
  send("", {1, 2, 3});
  host_.clock.advance(500);
  const auto between = static_cast<std::uint64_t>(host_.clock.wall_ms());
  publish({"d", "e"});
  run();
  EXPECT_EQ(facts("x").first_chunk_id, 0);
  EXPECT_EQ(facts("x").last_chunk_id, 3);
  EXPECT_EQ(subscribe(At::offset, 1).offsets(), (Offsets{0, 3}));
  EXPECT_EQ(subscribe(At::offset, 4).offsets(), Offsets{3});
  EXPECT_EQ(subscribe(At::last).offsets(), Offsets{3});
  EXPECT_EQ(subscribe(At::time, between).offsets(), Offsets{3});
  const std::array later{&subscribe(At::next), &subscribe(At::offset, UINT64_MAX),
                         &subscribe(At::time, UINT64_MAX)};
  send("", {6});
  for (const Subscriber* each : later) EXPECT_EQ(each->offsets(), Offsets{5});
}

TEST_F(StreamAccess, CreditCountsChunksAndADeletionEndsTheReader) {
  for (int n = 0; n < 3; ++n) send("", {1, 2});
  ReadOptions options;
  options.from.at = At::first;
  Subscriber& one = subscribe(options, 1);
  EXPECT_EQ(one.offsets(), Offsets{0});
  one.reader->add_credit(1);
  settle_all();
  EXPECT_EQ(one.offsets(), (Offsets{0, 2}));
  queue_->on_deleted();
  settle_all();
  EXPECT_TRUE(one.ended);
}

TEST_F(StreamAccess, OtherProtocolsGetSubEntriesUnpackedOrAreTold) {
  const Texts entries{sub_entry({"a", "b"}, 0), sub_entry({"c", "d"}, 1), sub_entry({"e", "f"}, 4),
                      simple_entry("g")};
  StreamHandle handle(link());
  const std::vector<PublishedEntry> frame{{1, {}, entries[0], 2},
                                          {2, {}, entries[1], 2},
                                          {3, {}, entries[2], 2},
                                          {4, {}, entries[3], 1}};
  handle.publish("", frame, {});
  const auto& chunks = subscribe(At::first).chunks;
  ASSERT_EQ(chunks.size(), 1U);
  EXPECT_EQ(chunks[0].entries, 4);
  EXPECT_EQ(chunks[0].records, 7U);
  const std::string packed = simple_entry("e") + simple_entry("f");
  EXPECT_EQ(read("first"), (Texts{"a", "b", "c", "d", packed, "g"}));
  FakeSink sink;
  ASSERT_EQ(queue_->subscribe(spec(1, std::int64_t{3}), sink), QueueError::none);
  run();
  queue_->unsubscribe(1);
  EXPECT_EQ(sink.bodies(), (Texts{"d", packed, "g"}));
  EXPECT_EQ(sink.positions(), (std::vector<Position>{4, 5, 7}));
}

TEST_F(StreamAccess, FiltersSelectWholeChunks) {
  send("", {1}, "red");
  send("", {2}, "blue");
  send("", {3});
  publish({"plain"});
  ReadOptions options;
  options.from.at = At::first;
  options.filters = {"green", "blue"};
  EXPECT_EQ(subscribe(options).offsets(), Offsets{1});
  options.match_unfiltered = true;
  EXPECT_EQ(subscribe(options).offsets(), (Offsets{1, 2, 3}));
}

TEST_F(StreamAccess, TheNextMemberIsActiveOnlyAfterTheFirstHasLeft) {
  Member &first = join(), &second = join();
  EXPECT_EQ(first.roles, Roles{true});
  EXPECT_EQ(second.roles, Roles{});
  first.member.reset();
  settle_all();
  EXPECT_EQ(second.roles, Roles{true});
}

TEST_F(StreamAccess, APartitionMovesOnlyAfterItsMemberHasSteppedDown) {
  Member &first = join(1), &second = join(1);
  EXPECT_EQ(first.roles, (Roles{true, false}));
  EXPECT_EQ(second.roles, Roles{});
  first.member->stepped_down();
  settle_all();
  EXPECT_EQ(second.roles, Roles{true});
  second.member.reset();
  settle_all();
  EXPECT_EQ(first.roles, (Roles{true, false, true}));
}

TEST_F(StreamAccess, ANewLeaderWaitsForTheActiveMember) {
  constexpr HolderId kActive = 7;
  ASSERT_TRUE(queue_->take_over({{kActive, kNoticePositions + 1, 0, 0, Claim::role}}, {}));
  const Member& other = join();
  host_.clock.advance(60'000);
  settle_all();
  EXPECT_EQ(other.roles, Roles{});
  queue_->release(kActive);
  settle_all();
  EXPECT_EQ(other.roles, Roles{true});
}

TEST_F(StreamAccess, APackPassesThroughABackupWithItsPositionsAndIds) {
  const std::string entry = sub_entry({"a", "b", "c"}, 0);
  const PublishedEntry published{8, {}, entry, 3};
  const BlockRef pack = make_pack("p", {&published, 1}, 1);
  ContentsSlice slice;
  slice.stream = true;
  slice.next = slice.source_end = 4;
  slice.stretches = {{1, 3, pack->size(), 1, false}};
  slice.records = pack->bytes();
  StreamFacts tracking;
  tracking.offsets = {{"c", 1}};
  tracking.sequences = {{"p", 8}, {"retained no more", 3}};
  slice.tracking = encode_facts(tracking);
  std::string saved, records;
  (void)backup::encode_messages(0, slice, saved);
  const auto section = backup::decode_messages(saved, &records);
  ASSERT_TRUE(section);
  const std::string bytes = encode_slice(section->slice);
  LoadRequest request;
  request.source = 1;
  request.slice = *decode_slice(bytes);
  EXPECT_EQ(request.slice, slice);
  const auto loader = SliceLoader::make(*queue_, std::move(request));
  for (int n = 0; n < 10 && *(*loader)->step(nullptr, true) != ContentsStep::done; ++n) run();
  EXPECT_EQ(facts("").offsets, tracking.offsets);
  EXPECT_EQ(facts("").sequences, tracking.sequences);
  send("p", {8, 9});
  EXPECT_EQ(read("first"), (Texts{"a", "b", "c", "9"}));
  slice.stream = false;
  slice.tracking.clear();
  EXPECT_FALSE(decode_slice(encode_slice(slice))) << "a queue cannot hold a pack";
}

}  // namespace
}  // namespace warren::broker::test
