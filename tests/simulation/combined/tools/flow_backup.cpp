// It follows node/ctl/backup/cluster_reader.cpp, and lets the tool's own classes choose the order.
#include <algorithm>
#include <map>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/backup/forwarding.h"
#include "node/backup/read_order.h"
#include "node/backup/restored_transfers.h"
#include "node/broker/definitions/definitions.h"
#include "tests/simulation/combined/backup_taker.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

/// An operator can send a message on its way again, or replace a queue together with its receipts.
bool has_one_way(const Flow& flow) {
  return std::ranges::count(flow.chores, Chore::delete_shovel) == 0 &&
         std::ranges::none_of(flow.queues, [](const QueuePlan& queue) {
           return queue.loses_messages_to_operator || queue.failure == QueuePlan::Failure::rescued;
         });
}

bool has_number(const broker::SliceTransfers& received, std::uint64_t source, std::uint64_t tenure,
                std::uint64_t number) {
  return std::ranges::any_of(received.receipts, [&](const auto& receipt) {
    return receipt.source == source && receipt.tenure == tenure &&
           std::ranges::any_of(receipt.numbers, [&](const auto& range) {
             return range.first <= number && number < range.end;
           });
  });
}

class FlowBackupTaker final : public ApiUser {
 public:
  FlowBackupTaker(Scene& scene, const Flow& flow)
      : ApiUser(scene, flow.name + "-backup"), has_one_way_(has_one_way(flow)) {
    for (const QueuePlan& queue : flow.queues)
      readers_.try_emplace({"/", history_.queues[queue.id].name}, scene, queue.id);
    rest(15 * kSecond);
  }

 private:
  struct Reader {
    Reader(Scene& scene, QueueId queue)
        : taker(scene.site, scene, queue, BackupTaker::Timing::on_request) {}

    BackupTaker taker;
    broker::Position visited_end{1};
    /// Both are of all visits. Each visit begins at the first message.
    backup::QueueSummary summary{};
    std::map<broker::Position, MessageId> positions{};
  };

  bool is_done() const override { return !order_; }

  void work() override {
    if (!order_) return begin();
    if (visited_) return end_visit();
    const auto next = order_->next(1, [](const auto&) { return false; });
    if (next.empty()) return finish();
    visited_ = next.front();
    readers_.at(*visited_).taker.save();
  }

  void begin() {
    const Machine* machine = line_.choose_node();
    if (!scene_.is_operable || machine == nullptr) return;
    definitions_ =
        parsed_json(broker::export_definitions(machine->app()->broker().catalogue(), {}));
    forwarding_.emplace(definitions_, boost::json::array());
    std::vector<backup::QueueName> names;
    backup_ = {.span = {world_.now()}};
    for (auto& [name, reader] : readers_) {
      names.push_back(name);
      reader.visited_end = 1;
      reader.summary = {};
      reader.positions.clear();
      backup_.queues.push_back(reader.taker.queue());
    }
    order_.emplace().update(names,
                            [this](const auto& queue) { return forwarding_->targets_of(queue); });
  }

  void end_visit() {
    Reader& reader = readers_.at(*visited_);
    if (!reader.taker.is_done()) return;
    const auto& saved = reader.taker.saved().messages;
    const auto is_new = [this](MessageId id) { return !backup_.messages.contains(id); };
    const auto added = static_cast<broker::Position>(std::ranges::count_if(saved, is_new));
    order_->visited(*visited_, reader.visited_end + added < reader.taker.end());
    reader.visited_end = reader.taker.end();
    backup_.messages.insert(saved.begin(), saved.end());
    add_visit(reader);
    visited_.reset();
    // The tool keeps a pace only in its first visits.
    if (world_.now() < backup_.span.begin + 5 * kSecond) rest(2 * kSecond);
  }

  /// The tool saves a message as its first visit finds it.
  static void add_visit(Reader& reader) {
    const backup::QueueSummary& visit = reader.taker.summary();
    if (std::exchange(reader.summary.queue.uid, visit.queue.uid) != visit.queue.uid) {
      reader.summary = {visit.queue};
      reader.positions.clear();
    }
    const broker::Position from = reader.summary.next();
    for (const auto& [p, id] : reader.taker.positions()) {
      if (p < from) continue;
      reader.positions.emplace(p, id);
      if (const auto* sent = visit.transfers.find(p))
        reader.summary.transfers.add({p, 1, sent->tenure, sent->number + (p - sent->position)});
    }
    reader.summary.parts = {{{}, std::max(from, visit.next())}};
    reader.summary.transfers.receipts = visit.transfers.receipts;
  }

  /// Restores the flow on paper. A message that its source would send again must not reach a queue
  /// that has it, and the backup covers it only if a queue has it or would take it.
  void restore_transfers() {
    backup::BackupSummary file;
    file.definitions = definitions_;
    std::map<std::uint32_t, std::uint64_t> uids;
    std::vector<const Reader*> readers;
    for (const auto& [name, reader] : readers_) {
      uids.emplace(readers.size(), readers.size() + 1);
      readers.push_back(&reader);
      file.queues.push_back(reader.summary);
    }
    const backup::RestoredTransfers transfers(file, uids, 1);
    std::map<std::uint32_t, std::uint64_t> passes;
    for (const auto& parameter : array_in(definitions_, "parameters"))
      if (const auto* pass = transfers.pass_of(value_in(parameter, "stream_place")))
        passes[pass->queue] = pass->tenure;
    for (const auto& [from, uid] : uids)
      for (const auto& [p, id] : readers[from]->positions) {
        const auto decided = transfers.decisions(from, p, p + 1).decisions;
        if (decided.empty() && !passes.contains(from)) continue;
        const broker::TransferId number = decided.empty()
                                              ? broker::TransferId{passes[from], p - 1}
                                              : broker::TransferId{decided[0].tenure, p};
        bool is_covered = false;
        for (std::uint32_t to = 0; to < readers.size(); ++to) {
          if (to == from) continue;
          const bool is_left_out =
              has_number(transfers.receipts(to), uid, number.tenure, number.number);
          const bool is_saved = std::ranges::any_of(
              readers[to]->positions, [id = id](const auto& saved) { return saved.second == id; });
          if (is_saved && !is_left_out && must_arrive_once(id))
            throw Violation{"restore-repeats-nothing",
                            fmt::format("message {} at position {}", id, p)};
          is_covered |= is_saved || !is_left_out;
        }
        if (!is_covered) backup_.messages.erase(id);
      }
  }

  bool must_arrive_once(MessageId id) const {
    return has_one_way_ && history_.messages[id].publishes.size() == 1;
  }

  void finish() {
    backup_.span.end = world_.now();
    restore_transfers();
    if (order_->unsettled().empty()) history_.flow_backups.push_back(backup_);
    order_.reset();
    rest(5 * kSecond);
  }

  const bool has_one_way_;
  std::map<backup::QueueName, Reader> readers_;
  boost::json::value definitions_;
  std::optional<backup::Forwarding> forwarding_;
  std::optional<backup::ReadOrder> order_;  ///< set during a backup
  std::optional<backup::QueueName> visited_;
  FlowBackup backup_;
};

}  // namespace

std::unique_ptr<ApiUser> make_flow_backup(Scene& scene, const Flow& flow) {
  return std::make_unique<FlowBackupTaker>(scene, flow);
}

}  // namespace warren::simulation::combined
