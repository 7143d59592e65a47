// Named bodies are cut out of a frame and put back, and no bytes mislead the decoder.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "cluster/replica/body_slots.h"

namespace warren::replica {
namespace {

class BodyEnvelopeTest : public ::testing::Test {
 protected:
  using Bytes = std::shared_ptr<const std::string>;

  /// An entry with the body `a`, and a snapshot piece with both bodies.
  std::string encoded() const {
    raft::Append append;
    append.last_index = 1;
    append.entries.push_back({1, 1, raft::EntryKind::data, with_named_tail("head", {'a'}, a)});
    raft::SnapshotChunk chunk;
    chunk.body = raft::Slice::of(piece);
    chunk.body.owner = storage::with_names(
        chunk.body.owner, {{{'a'}, chunk.body.bytes.substr(1, a->size())},
                           {{'b'}, chunk.body.bytes.substr(2 + a->size(), b->size())}});
    Frame frame;
    frame.messages.push_back({1, {raft::NodeId(1), raft::NodeId(2), 1, append}});
    frame.messages.push_back({2, {raft::NodeId(1), raft::NodeId(2), 1, chunk}});
    EXPECT_TRUE(has_named_bodies(frame));
    BodyEnvelope envelope = cut_bodies_out(slots_of(frame));
    for (BodyEnvelope::Body& body : envelope.bodies) body.value = {};
    return encode_envelope(kGroupsEnvelope, envelope, encode_frame(frame)).flat();
  }
  /// Returns the incomplete messages.
  Result<std::vector<std::size_t>> decode(const std::string& bytes, std::vector<Bytes> bodies) {
    const auto envelope = decode_envelope(std::make_shared<const std::string>(bytes));
    if (!envelope) return envelope.error();
    auto frame = decode_frame(envelope->inner);
    if (!frame) return frame.error();
    decoded = std::move(*frame);
    bodies.resize(envelope->bodies.size());
    return put_bodies_back(*envelope, bodies, slots_of(decoded));
  }

  const Bytes a = std::make_shared<const std::string>(3'000, 'a');
  const Bytes b = std::make_shared<const std::string>(4'000, 'b');
  const std::string piece = "<" + *a + "|" + *b + ">";
  Frame decoded;
};

TEST_F(BodyEnvelopeTest, ValuesComeBackWithTheirNames) {
  EXPECT_LT(encoded().size(), 500U);
  ASSERT_TRUE(decode(encoded(), {a, b}).value().empty());
  const std::vector<BodySlot> slots = slots_of(decoded);
  EXPECT_TRUE(slots.at(0).value->joined().bytes == "head" + *a);
  const raft::Slice& chunk = *slots.at(1).value;
  EXPECT_TRUE(chunk.bytes == piece);
  EXPECT_EQ(storage::named_end(chunk.owner, chunk.bytes), nullptr);
  const auto* last = storage::named_end(chunk.owner, chunk.bytes.substr(0, piece.size() - 1));
  ASSERT_NE(last, nullptr);
  EXPECT_TRUE(last->name == storage::BodyName{'b'} && last->bytes == *b);
}

TEST_F(BodyEnvelopeTest, OnlyTheMessagesThatUseAMissingBodyAreIncomplete) {
  EXPECT_EQ(decode(encoded(), {a, nullptr}).value(), std::vector<std::size_t>{1});
}

TEST_F(BodyEnvelopeTest, TruncatedBytesAreRefusedAndChangedBytesDoNoHarm) {
  const std::string bytes = encoded();
  std::size_t refused = 0;
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    EXPECT_FALSE(decode(bytes.substr(0, at), {a, b})) << at;
    std::string changed = bytes;
    changed[at] ^= 0x40;
    refused += decode(changed, {a, b}) ? 0 : 1;
  }
  EXPECT_GT(refused, 3 * sizeof(BodyEnvelope::Use));
}

}  // namespace
}  // namespace warren::replica
