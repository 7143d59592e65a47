#include "node/queues/stream/stream_follower.h"

#include <algorithm>
#include <utility>

#include "node/queues/stream/stream_queue.h"

namespace warren::broker {

namespace {

constexpr std::size_t kAdoptedChunksMax = 256, kAdoptedBytesMax = 4 << 20;

bool is_whole_chunk(std::string_view records, std::uint64_t count) {
  std::uint64_t found = 0;
  while (MessageView::valid(records)) {
    const MessageView record(records.data());
    if (is_pack(record) && (!read_pack(record) || record.positions() != count)) return false;
    found += record.positions();
    records.remove_prefix(record.record_size());
  }
  return records.empty() && found == count;
}

Error follower_deposed() {
  return make_error(Errc::unavailable, "the stream has another leader, or is being deleted");
}

}  // namespace

bool is_migration_running(const metadata::Catalogue& catalogue) {
  return std::ranges::any_of(catalogue.parameters(), [](const metadata::ParameterDef& parameter) {
    return parameter.vhost.empty() && parameter.name == "warren_migration_state" &&
           parameter.value.starts_with(R"({"running":true)");
  });
}

StreamFollower::StreamFollower(StreamQueue& stream) : stream_(stream) {
  const FollowIndex* committed = stream.index_->find_follow();
  if (committed == nullptr) return;
  state_ = committed->state();
  outbox_next_ = state_.outbox_first + committed->waiting();
}

StreamFollower& StreamFollower::of(StreamQueue& stream) {
  if (!stream.follower_) stream.follower_ = std::make_unique<StreamFollower>(stream);
  return *stream.follower_;
}

const std::shared_ptr<const StreamIndex>& StreamFollower::index() const { return stream_.index_; }

Result<LogIndex> StreamFollower::take(FollowStep step, std::string_view records,
                                      std::uint64_t version) {
  using Kind = FollowStep::Kind;
  if (stream_.over() || stream_.closed_) return follower_deposed();
  if (step.kind == Kind::end) {
    is_dismissed_ = true;
    advance();
    return stream_.last_;
  }
  if (!is_running_ || step.kind == Kind::begin) check_at_ = 0;
  check_migration();
  if (!is_running_) return make_error(Errc::unavailable, "its leader knows of no migration");
  if (step.kind == Kind::begin) {
    is_dismissed_ = false;
    step.here_first = stream_.next_;
    if (!state_.follows || state_.migration != step.number || state_.began_ms != step.ms) log(step);
    return stream_.last_;
  }
  if (!state_.follows || version != state_.version ||
      (!records.empty() && step.here_first < stream_.next_))
    return make_error(Errc::conflict, "the stream has changed meanwhile");
  const std::uint64_t outgoing = state_.own_count() + outbox_next_ - state_.outbox_first;
  if (step.kind == Kind::adopt || (step.kind == Kind::copy && step.number > outgoing) ||
      (!records.empty() && (step.kind != Kind::copy || !is_whole_chunk(records, step.count))))
    return make_error(Errc::invalid_argument, "a step of the migration is malformed");
  if (records.size() > kCopiedRecordMax)
    return make_error(Errc::unsupported, "a message is too large for a stream");
  if (step.kind == Kind::publisher) stream_.keep_references(1);
  const Waiting messages{{.block = Block::copy_of(records, kEntryFront)}, records.size()};
  log(step, records.empty() ? nullptr : &messages);
  return stream_.last_;
}

Result<bool> StreamFollower::is_committed(LogIndex entry) {
  if (stream_.over()) return follower_deposed();
  return entry <= stream_.durable_ && stream_.log_.surely_leads();
}

void StreamFollower::log(const FollowStep& step, const Waiting* messages) {
  state_.apply(step);
  const std::string bytes = encode_step(step);
  if (messages == nullptr) {
    stream_.last_ = stream_.log_.append(encode_follow_record(bytes), {}, nullptr);
    return;
  }
  Chunk chunk{step.here_first, static_cast<std::uint32_t>(step.count),
              static_cast<Millis>(step.ms)};
  chunk.step = bytes;
  stream_.log_chunk(chunk, messages->chunk, messages->bytes);
}

bool StreamFollower::follows() {
  advance();
  return state_.follows;
}

bool StreamFollower::has_outgoing() const {
  return suspends_retention() || state_.outbox_first < outbox_next_;
}

void StreamFollower::add_to_outbox(Chunk chunk, CachedChunk kept, std::size_t bytes) {
  chunk.first = kept.first = outbox_next_;
  chunk.in_outbox = true;
  outbox_next_ = chunk.end();
  stream_.last_ =
      stream_.log_.append(encode_chunk(chunk), {kept.block->data() + kept.from, bytes}, kept.block);
  if (is_running_ && !is_dismissed_) return;
  newest_.push_back({std::move(kept), bytes});
  newest_bytes_ += bytes;
  while (newest_.size() > 1 &&
         (newest_.size() > kAdoptedChunksMax || newest_bytes_ > kAdoptedBytesMax)) {
    newest_bytes_ -= newest_.front().bytes;
    newest_.pop_front();
  }
}

void StreamFollower::check_migration() {
  if (stream_.host_.steady_ms() < check_at_) return;
  check_at_ = stream_.host_.steady_ms() + kCheckMs;
  is_running_ = is_migrating_ && is_migrating_();
}

void StreamFollower::advance() {
  if (!state_.follows) return;
  check_migration();
  if (!is_running_ || is_dismissed_) {
    while (!reads_.empty() && reads_.begin()->second)
      adopt(std::move(*reads_.extract(reads_.begin()).mapped()));
    if (!newest_.empty() && newest_.front().chunk.first <= state_.outbox_first)
      for (Waiting& waiting : newest_) adopt(std::move(waiting));
    if (state_.outbox_first < outbox_next_) return read_ahead();
    log({.kind = FollowStep::Kind::end, .here_first = stream_.next_});
  }
  reads_.clear();
  newest_.clear();
  read_through_ = newest_bytes_ = 0;
}

void StreamFollower::read_ahead() {
  const FollowIndex* committed = stream_.index_->find_follow();
  if (committed == nullptr || !reads_.empty() || stream_.readers_.has_failed()) return;
  const StreamIndex& outbox = committed->outbox();
  LogIndex entry =
      read_through_ != 0 ? outbox.following(read_through_) : outbox.entry_for(state_.outbox_first);
  // repair_queue has replaced the last chunks.
  if (entry == 0 && state_.outbox_first < outbox.next())
    return log({FollowStep::Kind::adopt, outbox.next() - state_.outbox_first});
  for (std::size_t bytes = 0;
       entry != 0 && bytes < kAdoptedBytesMax && reads_.size() < kAdoptedChunksMax;
       entry = outbox.following(entry)) {
    bytes += outbox.mean_entry_bytes(entry);
    reads_[read_through_ = entry];
    stream_.log_.read(entry);
  }
}

bool StreamFollower::on_read(LogIndex entry, const SplitBytes& record) {
  const auto read = reads_.find(entry);
  if (read == reads_.end()) return false;
  SplitBytes messages = record;
  if (const auto chunk = messages.take_head(decode_for_reader)) {
    read->second = {{chunk->first, chunk->count, chunk->ms, messages.block, messages.offset()},
                    messages.rest.size()};
  } else if (entry < stream_.index_->find_follow()->outbox().first_entry()) {
    reads_.erase(read);
  } else {
    stream_.readers_.fail();
  }
  advance();
  return true;
}

/// The first messages of the chunk may have come back from the old stream already.
void StreamFollower::adopt(Waiting waiting) {
  CachedChunk& chunk = waiting.chunk;
  if (chunk.end() <= state_.outbox_first) return;
  const std::uint64_t positions = chunk.end() - state_.outbox_first;
  while (chunk.count > positions) {
    const MessageView first(chunk.block->data() + chunk.from);
    if (const auto pack = read_pack(first)) {
      chunk.block = pack_after(*pack, chunk.count - positions, chunk.ms);
      chunk.from = 0;
      chunk.count = MessageView(chunk.block->data()).positions();
      waiting.bytes = chunk.block->size();
      break;
    }
    chunk.from += static_cast<std::uint32_t>(first.record_size());
    waiting.bytes -= first.record_size();
    --chunk.count;
  }
  // The log may write its header in front of the records, where the outbox's entry has its own.
  chunk.block = Block::copy_of({chunk.block->data() + chunk.from, waiting.bytes}, kEntryFront);
  chunk.from = 0;
  log({FollowStep::Kind::adopt, positions, chunk.count, 0, stream_.next_,
       static_cast<std::uint64_t>(chunk.ms)},
      &waiting);
}

}  // namespace warren::broker
