#include "tests/simulation/protocols/stream_writer.h"

#include <algorithm>
#include <utility>

namespace warren::simulation {

StreamWriter::StreamWriter(Shared& shared, std::string name, StreamHistory& stream, bool busy)
    : StreamClient(shared, std::move(name)), stream_(stream), busy_(busy), allowed_(3) {}

std::string StreamWriter::pending() const {
  if (!declared_) return name() + " has no publisher";
  if (!unconfirmed_.empty())
    return fmt::format("{} waits for the confirm of {}", name(), *unconfirmed_.begin());
  return allowed_ > 0 ? name() + " has more to publish" : "";
}

void StreamWriter::opened() {
  if (created_) return declare();
  StreamFields::Properties arguments{{"stream-max-segment-size-bytes", "600"}};
  if (stream_.trimmed) arguments.emplace("max-length-bytes", "1500");
  ask(StreamKey::create, StreamFields().text(stream_.name).properties(arguments),
      [this](std::uint16_t code, ByteReader&) {
        constexpr std::uint16_t kExists = 5;
        created_ = code == kOk || code == kExists;
        if (created_) return declare();
        hang_up();
      });
}

void StreamWriter::declare() {
  const auto resume = [this](ByteReader& in) {
    const std::uint64_t stored = in.u64();
    if (stored < highest_confirmed_ || stored > entries_.size())
      broken("sequence-is-kept",
             fmt::format("is told {} after the confirm of {}", stored, highest_confirmed_));
    count("sequences");
    declared_ = true;
    if (highest_confirmed_ != 0) {
      count("repeated entries");
      publish(1 + world_.prng.below(highest_confirmed_));
    }
    for (const std::uint64_t id : unconfirmed_) publish(id);
  };
  require(StreamKey::declare_publisher, StreamFields().number(0, 1).text(name()).text(stream_.name),
          [this, resume](ByteReader&) {
            require(StreamKey::query_sequence, StreamFields().text(name()).text(stream_.name),
                    resume);
          });
}

void StreamWriter::work() {
  constexpr std::size_t kWindow = 8;
  if (!declared_ || unconfirmed_.size() >= kWindow) return;
  if (allowed_ <= 0 && !(busy_ && restless() && world_.prng.chance(1, 2))) return;
  if (allowed_ > 0) --allowed_;
  add_entry();
  unconfirmed_.insert(entries_.size());
  if (!restless() || !world_.prng.chance(1, 100)) return publish(entries_.size());
  // The next connection sends this id again, with a message that fits.
  count("oversized entries");
  const std::string oversized(kMessageBytesMax + 1, 'x');
  tell(StreamKey::publish,
       StreamFields().number(0, 1).number(1, 4).number(entries_.size(), 8).blob(oversized));
}

void StreamWriter::add_entry() {
  Entry& entry = entries_.emplace_back();
  const int records = world_.prng.chance(1, 4) ? 3 : 1;
  if (records == 1 && world_.prng.chance(2, 3))
    entry.filter_value = world_.prng.chance(1, 2) ? "red" : "blue";
  for (int record = 0; record < records; ++record) {
    entry.bodies.push_back(fmt::format("{}-{}.{}", name(), entries_.size(), record));
    stream_.published(name(), entry.bodies.back(), entry.filter_value == "red");
  }
}

void StreamWriter::publish(std::uint64_t id) {
  constexpr std::uint64_t kDataSection = 0x005375A0, kPlainSubEntry = 0x80;
  say("publishes {}", id);
  const Entry& entry = entries_[id - 1];
  StreamFields records, frame;
  for (const std::string& body : entry.bodies)
    records.blob(StreamFields().number(kDataSection, 4).number(body.size(), 1).bytes + body);
  frame.number(0, 1).number(1, 4).number(id, 8);
  if (!entry.filter_value.empty()) frame.text(entry.filter_value);
  if (entry.bodies.size() > 1) {
    frame.number(kPlainSubEntry, 1).number(entry.bodies.size(), 2);
    frame.number(records.bytes.size(), 4).number(records.bytes.size(), 4);
  }
  frame.bytes += records.bytes;
  tell(StreamKey::publish, frame, entry.filter_value.empty() ? 1 : 2);
}

void StreamWriter::on_command(StreamKey key, ByteReader& in) {
  if (key != StreamKey::publish_confirm && key != StreamKey::publish_error)
    return StreamClient::on_command(key, in);
  in.u8();
  for (std::uint32_t ids = in.u32(); ids > 0; --ids) {
    const std::uint64_t id = in.u64();
    if (id == 0 || id > entries_.size()) broken("one-answer", fmt::format("never sent {}", id));
    if (key == StreamKey::publish_error)
      broken("named-is-not-refused", fmt::format("gets the error {} for {}", in.u16(), id));
    if (unconfirmed_.erase(id) != 0) {
      say("gets the confirm of {}", id);
      count("confirmed entries");
      highest_confirmed_ = std::max(highest_confirmed_, id);
      for (const std::string& body : entries_[id - 1].bodies) stream_.confirmed(body);
    }
  }
}

}  // namespace warren::simulation
