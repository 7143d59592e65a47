#include "node/queues/queue/queue_machine.h"

namespace warren::broker {

namespace {
constexpr unsigned kLevels = 256;  // raw priorities; the leader interprets them

/// Returns whether the entry's tail is exactly the messages of an enqueue record, which is how a
/// leader splits an entry.
bool has_messages_as_tail(const raft::Slice& entry) {
  const auto kind = codec::kind_of(entry.bytes);
  if (!kind || !codec::has_messages(*kind)) return false;
  const auto head = codec::decode_enqueue(entry.bytes);
  return head && head->head_bytes == entry.bytes.size();
}

}  // namespace

Ledger& QueueMachine::awake() {
  if (ledger_) return *ledger_;
  ledger_ = std::make_shared<Ledger>(uid_, options_, budget_);
  const auto rows = std::exchange(rows_, {});
  const bool whole = rows.empty() || ledger_->restore(rows);
  WARREN_ASSERT(whole);
  return *ledger_;
}

void QueueMachine::on_rest() {
  if (!ledger_ || !ledger_->rest() || ledger_.use_count() > 1) return;
  if (ledger_->recorded().index != 0) {
    auto rows = ledger_->all_rows();
    rows.shrink_to_fit();
    rows_ = std::move(rows);
  }
  ledger_.reset();
}

std::shared_ptr<Ledger> QueueMachine::lead(raft::Term term, raft::Index last) {
  led_term_ = term;
  led_from_ = last;
  awake();
  return ledger_;
}

std::shared_ptr<Ledger> QueueMachine::discard() {
  rows_.clear();
  large_ = {};
  return std::exchange(ledger_, nullptr);
}

void QueueMachine::overrule() {
  if (!ledger_ || !ledger_->led()) return;
  ledger_->overrule();
  owner_.on_overruled(uid_);
}

void QueueMachine::apply(const replica::Command& command) {
  // The node learns of a new leader only at the end of its turn, but its queue must not see that
  // leader's records.
  if (command.term != led_term_ || command.index <= led_from_) overrule();
  TurnBudget* const budget = owner_.turn_budget();
  if (unfinished() && budget != nullptr && !budget->has_room()) return;
  if (!command.body.tail.empty() && !has_messages_as_tail(command.body) && !is_piece(command.body))
    return apply({command.index, command.term, command.body.joined()});
  auto record = large_.take(command.index, command.body);
  if (!record) return owner_.on_unreadable(record.error());
  if (!*record) return;
  const AbridgedRecord& taken = **record;
  Ledger& ledger = awake();
  // A reassembled record cannot be fetched again.
  const bool in_pieces = taken.bytes.data() != command.body.bytes.data();
  auto done = ledger.replay(command.index, taken.bytes, kLevels, taken.tail, taken.omitted_bytes,
                            in_pieces ? nullptr : budget);
  if (!done) owner_.on_unreadable(done.error());
}

void QueueMachine::checkpoint(replica::RowSink& rows) {
  Ledger& ledger = awake();
  for (auto& [key, value] : ledger.changed_rows()) {
    if (value)
      rows.put(key, std::move(*value));
    else
      rows.erase(key);
  }
  if (large_.empty()) return;
  large_.keep(ledger.live_indexes());
  large_.empty() ? rows.erase(LargeRecords::kKey) : rows.put(LargeRecords::kKey, large_.encode());
}

Result<void> QueueMachine::restore(const replica::RowSource& rows, raft::Index) {
  overrule();
  discard();
  std::vector<std::pair<std::string, std::string>> all;
  auto read = rows.each([&](std::string_view key, std::string_view value) -> Result<void> {
    if (key == LargeRecords::kKey)
      return large_.restore(value, [&](raft::Index index) { return rows.entry(index); });
    all.emplace_back(key, value);
    return {};
  });
  if (!read || all.empty()) return read;
  return awake().restore(all);
}

}  // namespace warren::broker
