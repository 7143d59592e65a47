#include "tests/simulation/protocols/stream_reader.h"

#include <algorithm>
#include <utility>

namespace warren::simulation {

namespace {

constexpr int kChunkCredit = 20;

}  // namespace

StreamReader::StreamReader(Shared& shared, std::string name, StreamHistory& stream, Kind kind,
                           Progress& progress)
    : StreamClient(shared, std::move(name)), stream_(stream), kind_(kind), progress_(progress) {}

std::string StreamReader::pending() const {
  if (!subscribed_) return name() + " has no subscription";
  if (queries_) return name() + " waits for its stored offset";
  if (stream_.trimmed) return progress_.bodies.empty() ? name() + " has read nothing" : "";
  const std::string body = stream_.missing(progress_.bodies, kind_ == Kind::filtered);
  return body.empty() ? "" : fmt::format("{} has not read {}", name(), body);
}

void StreamReader::put_start(StreamFields& fields) {
  constexpr std::uint64_t kFirst = 1, kOffset = 4;
  start_ = progress_.next;
  expected_.reset();
  fields.number(start_ == 0 ? kFirst : kOffset, 2);
  if (start_ != 0) fields.number(start_, 8);
}

void StreamReader::opened() {
  StreamFields::Properties properties;
  if (kind_ == Kind::filtered) properties = {{"filter.0", "red"}, {"match-unfiltered", "false"}};
  if (kind_ == Kind::single_active)
    properties = {{"single-active-consumer", "true"}, {"name", "group"}};
  StreamFields fields;
  put_start(fields.number(0, 1).text(stream_.name));
  fields.number(kChunkCredit, 2).properties(properties);
  credit_ = kChunkCredit;
  active_ = kind_ != Kind::single_active;
  require(StreamKey::subscribe, fields, [this](ByteReader&) {
    subscribed_ = true;
    query_offset();
  });
}

void StreamReader::connection_ended() { subscribed_ = active_ = queries_ = false; }

void StreamReader::work() {
  if (!subscribed_) return;
  if (credit_ < kChunkCredit) {
    const auto more = static_cast<std::uint64_t>(kChunkCredit - credit_);
    tell(StreamKey::credit, StreamFields().number(0, 1).number(more, 2));
    credit_ = kChunkCredit;
  }
  if (queries_ || !restless() || !world_.prng.chance(1, 10)) return;
  // Retention must pass the entry that has stored the offset.
  if (stream_.trimmed && stored_) return;
  say("stores the offset {}", ++stores_);
  unseen_.insert(stores_);
  tell(StreamKey::store_offset, StreamFields().text(name()).text(stream_.name).number(stores_, 8));
  query_offset();
}

/// StoreOffset has no answer. An offset counts as promised once a query has returned it.
void StreamReader::query_offset() {
  queries_ = true;
  ask(StreamKey::query_offset, StreamFields().text(name()).text(stream_.name),
      [this](std::uint16_t code, ByteReader& in) {
        constexpr std::uint16_t kNoOffset = 19;
        if (code != kOk && code != kNoOffset) return hang_up();
        queries_ = false;
        const std::uint64_t offset = in.u64();
        say("gets the code {} and the offset {}", code, offset);
        if (code == kOk ? unseen_.erase(offset) == 0 && stored_ != offset : stored_.has_value())
          broken("offset-is-kept", fmt::format("gets the code {} and the offset {} after {}", code,
                                               offset, stored_.value_or(0)));
        if (code != kOk) return;
        count("stored offsets");
        stored_ = offset;
      });
}

void StreamReader::on_command(StreamKey key, ByteReader& in) {
  if (key == StreamKey::deliver) return on_chunk(in);
  if (key != StreamKey::consumer_update) return StreamClient::on_command(key, in);
  StreamFields answer;
  answer.number(in.u32(), 4).number(kOk, 2);
  in.u8();
  active_ = in.u8() != 0;
  say("is {}", active_ ? "active" : "inactive");
  if (active_) {
    count("activations");
    put_start(answer);
  } else {
    answer.number(0, 2);
  }
  respond(key, answer);
}

void StreamReader::on_chunk(ByteReader& in) {
  in.bytes(3);  // the subscription, the magic number and the type
  std::uint16_t entries = in.u16();
  const std::uint32_t records = in.u32();
  in.bytes(16);  // the time and the epoch
  const std::uint64_t first = in.u64();
  in.bytes(16);  // the checksum and the lengths
  say("reads {} records from {} on", records, first);
  if (!active_) broken("only-active-reads", fmt::format("gets {} while inactive", first));
  if (--credit_ < 0) broken("credit-is-kept", fmt::format("gets {} without credit", first));
  const std::uint64_t wanted = expected_.value_or(start_);
  const bool may_skip = stream_.trimmed || kind_ == Kind::filtered;
  if ((first > wanted && !may_skip) || (expected_ && first < wanted))
    broken("stream-in-order", fmt::format("gets {} instead of {}", first, wanted));
  if (first > wanted) count(stream_.trimmed ? "trimmed ranges" : "filtered ranges");
  std::uint64_t offset = first;
  for (; entries > 0; --entries) {
    const bool is_sub_entry = (ByteReader(in).u8() & 0x80) != 0;
    std::uint16_t within = 1;
    if (is_sub_entry) {
      in.u8();
      within = in.u16();
      in.bytes(8);
    }
    for (; within > 0; --within) on_record(offset++, in.bytes(in.u32()));
  }
  if (offset != first + records || !in.at_end())
    broken("frames-are-whole", fmt::format("gets a chunk at {} with wrong counts", first));
  expected_ = offset;
  progress_.next = std::max(progress_.next, offset);
}

void StreamReader::on_record(std::uint64_t offset, std::string_view record) {
  constexpr std::size_t kSectionHead = 5;
  const std::string body(record.substr(std::min(record.size(), kSectionHead)));
  count("records");
  stream_.read(offset, body);
  progress_.bodies.insert(body);
}

}  // namespace warren::simulation
