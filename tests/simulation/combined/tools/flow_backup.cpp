// It follows node/ctl/backup/cluster_reader.cpp, and lets the tool's own classes choose the order.
#include <algorithm>
#include <map>

#include "base/json_text.h"
#include "node/backup/forwarding.h"
#include "node/backup/read_order.h"
#include "node/broker/definitions/definitions.h"
#include "tests/simulation/combined/backup_taker.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

class FlowBackupTaker final : public ApiUser {
 public:
  FlowBackupTaker(Scene& scene, const Flow& flow) : ApiUser(scene, flow.name + "-backup") {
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
    visited_.reset();
    // The tool keeps a pace only in its first visits.
    if (world_.now() < backup_.span.begin + 5 * kSecond) rest(2 * kSecond);
  }

  void finish() {
    backup_.span.end = world_.now();
    if (order_->unsettled().empty()) history_.flow_backups.push_back(backup_);
    order_.reset();
    rest(5 * kSecond);
  }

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
