// A core among peers that say anything at any time, its disc as slow as it likes: whatever is not true is refused,
// and the log keeps its order.

#include "cluster/raft/core.h"
#include "tests/fuzz/fuzz.h"

#include <algorithm>

namespace {

using namespace warren;
using namespace warren::raft;

class Sizes final : public LogSizes {
 public:
  std::uint64_t bytes(Index) const override { return 100; }
};
class Silence final : public Liveness {
 public:
  Millis heard_ms(NodeId) const override { return 0; }
  Millis confirmed_ms(NodeId) const override { return 0; }
};

/// Mostly near what the core holds, sometimes anything.
std::uint64_t near(Input& in, std::uint64_t value) {
  const std::uint8_t byte = in.byte();
  if (byte == 255) return in.number();
  const std::uint64_t back = byte % 8;
  return back < 4 ? value + back : value - std::min(value, back - 3);
}

Config some_config(Input& in) {
  std::vector<NodeId> voters, learners;
  const std::uint8_t bits = in.byte();
  for (std::uint64_t id = 1; id <= 4; ++id) (((bits >> id) & 1) != 0 ? voters : learners).emplace_back(id);
  return make_config(std::move(voters), std::move(learners));
}

LogBase some_base(Input& in, const Core& core) {
  LogBase base;
  base.index = near(in, core.log().last_index());
  base.term = near(in, core.term());
  base.config = some_config(in);
  base.config_index = near(in, core.config_at(core.log().last_index()).first);
  return base;
}

Payload some_payload(Input& in, const Core& core) {
  const auto index = [&] { return near(in, core.log().last_index()); };
  const auto term = [&] { return near(in, core.term()); };
  const auto echo = [&] { return Echo{in.byte(), in.byte()}; };
  switch (in.below(12)) {
    case 0: return PreVote{term(), index(), term()};
    case 1: return PreVoteReply{term(), in.below(2) == 1};
    case 2: return Vote{index(), term(), in.below(4) == 0};
    case 3: return VoteReply{in.below(2) == 1};
    case 4: return AppendReply{in.below(2) == 1, index(), index(), index(), term(), index(), echo()};
    case 5: return TimeoutNow{};
    case 6: return SnapshotChunk{in.below(3), in.below(4), in.below(2) == 1, some_base(in, core), Slice::of("x")};
    case 7: return SnapshotReply{in.below(3), in.below(4)};
    case 8: return ReadRequest{in.byte()};
    case 9: return ReadReply{in.byte(), in.below(2) == 1, index()};
    default: break;
  }
  Append append{index(), term(), 0, index(), echo(), {}};
  append.last_index = append.prev_index;
  for (std::size_t left = in.below(6); left > 0; --left) {
    const bool config = in.below(8) == 0;
    append.entries.push_back({++append.last_index, term(), config ? EntryKind::config : EntryKind::data,
                              Slice::of(config ? encode_config(some_config(in)) : "x")});
  }
  if (in.below(16) == 0) append.last_index = index();
  return append;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Input in(data, size);
  const Sizes sizes;
  const Silence silence;
  Options options;
  options.self = NodeId(1);
  const Config three = make_config({NodeId(1), NodeId(2), NodeId(3)});
  Millis now = 10'000;
  auto made = Core::restore(options, sizes, silence, {{1, NodeId{}, 1}, {1, 1, three, 1}, {}, {}, {}}, now);
  FUZZ_CHECK(made.has_value());
  Core& core = *made;
  std::vector<ChunkOrder> chunks;
  WriteSeq written{};
  for (int step = 0; step < 300 && !in.empty() && core.role() != Role::stopped; ++step) {
    const Index committed = core.commit_index();
    const Term term = core.term();
    switch (const std::size_t what = in.below(16)) {
      case 0: core.tick(now += in.byte() * 4); break;
      case 1: core.persisted(written); break;
      case 2: core.applied(apply_limit(core)); break;
      case 3: (void)core.propose(core.term(), {Slice::of("own")}); break;
      case 4: (void)core.change_config(core.term(), some_config(in)); break;
      case 5: core.read(in.byte()); break;
      case 6:
        if (core.applied_index() >= core.log().base_index()) core.compact(core.applied_index());
        break;
      case 7:
        if (chunks.empty()) break;
        core.chunk_stored(chunks.front().from, chunks.front().chunk.transfer, chunks.front().chunk.number);
        chunks.erase(chunks.begin());
        break;
      default: {
        const NodeId from(2 + what % 3);  // 4 is a stranger at first
        core.step({from, options.self, near(in, core.term()), some_payload(in, core)});
      }
    }
    Output out = core.take();
    for (ChunkOrder& order : out.chunks) chunks.push_back(std::move(order));
    if (!out.writes.empty()) written = out.writes.back().seq;
    FUZZ_CHECK(core.commit_index() >= committed);
    FUZZ_CHECK(core.term() >= term);
    FUZZ_CHECK(core.commit_index() <= core.log().last_index());
    FUZZ_CHECK(core.durable_index() <= core.log().last_index());
    FUZZ_CHECK(core.applied_index() <= core.commit_index());
  }
  return 0;
}
