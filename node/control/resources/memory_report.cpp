#include "node/control/resources/memory_report.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/memory/free_pages.h"
#include "base/memory/node_memory.h"
#include "cluster/metadata/walk.h"
#include "cluster/replica/views/replica_memory.h"
#include "node/broker/memory/definition_room.h"
#include "node/queues/logs/queue_groups.h"
#include "node/stats/ranking.h"
#include "node/stats/sampler.h"

namespace warren::server {

namespace {

namespace json = boost::json;

constexpr std::size_t kLargestClients = 10;

// Each object takes this much beside the bytes that it counts itself.
constexpr std::uint64_t kCopyBytes = 2'500;  // the Raft group of a queue
constexpr std::uint64_t kServedQueueBytes = 1'000;

/// Adds up the memory of the objects in steps.
class MemorySurvey {
 public:
  explicit MemorySurvey(const AdminCall& call) : definitions_(call.broker().catalogue()) {}

  /// Returns false when everything has been seen.
  bool step(const AdminCall& call);
  json::object result(const AdminCall& call, const ProcessMemory& process);

 private:
  static constexpr std::size_t kObjectsPerStep = 64;
  enum class Stage : std::uint8_t { queues, copies, vhosts, clients, done };

  bool add_queues(const AdminCall& call);
  bool add_copies(const AdminCall& call);
  bool add_vhosts(const AdminCall& call);
  bool add_clients(const AdminCall& call);
  json::object parts(const AdminCall& call, const ProcessMemory& process) const;

  Stage stage_{Stage::queues};
  metadata::Walk<metadata::QueueUid> served_;
  metadata::VhostWalk<> definitions_;
  metadata::Walk<std::string> vhosts_;
  metadata::Walk<std::uint64_t> sessions_;
  std::uint64_t queue_bytes_{0}, body_bytes_{0}, copy_bytes_{0}, metadata_bytes_{0};
  Ranking<json::object> clients_{kLargestClients, true};
};

bool MemorySurvey::step(const AdminCall& call) {
  const bool has_more = stage_ == Stage::queues   ? add_queues(call)
                        : stage_ == Stage::copies ? add_copies(call)
                        : stage_ == Stage::vhosts ? add_vhosts(call)
                                                  : add_clients(call);
  if (!has_more) stage_ = static_cast<Stage>(static_cast<int>(stage_) + 1);
  return stage_ != Stage::done;
}

bool MemorySurvey::add_queues(const AdminCall& call) {
  return served_.some(call.broker().queues().served(), kObjectsPerStep,
                      [this](metadata::QueueUid, const auto& queue) {
                        const broker::QueueStats stats = queue->stats();
                        queue_bytes_ += kServedQueueBytes + stats.memory_bytes - stats.bytes_ram;
                        body_bytes_ += stats.bytes_ram;
                      });
}

/// A leader shares the index of its copy.
bool MemorySurvey::add_copies(const AdminCall& call) {
  return definitions_.some(call.broker().catalogue(), &metadata::Vhost::queues, kObjectsPerStep,
                           [&](const std::string&, const metadata::QueueDef& queue) {
                             if (!call.broker().queues().served().contains(queue.uid))
                               copy_bytes_ +=
                                   call.app->queue_groups().size_of_copy(queue.uid).memory;
                           });
}

bool MemorySurvey::add_vhosts(const AdminCall& call) {
  return vhosts_.some(call.broker().catalogue().vhosts(), kObjectsPerStep,
                      [this](const std::string&, const metadata::Vhost& vhost) {
                        metadata_bytes_ += broker::metadata_bytes(vhost);
                      });
}

bool MemorySurvey::add_clients(const AdminCall& call) {
  return sessions_.some(call.broker().sessions(), kObjectsPerStep,
                        [this](std::uint64_t, const broker::Client* client) {
                          const std::uint64_t bytes = memory_bytes_of(*client);
                          const SortKey key = SortKey::of(static_cast<double>(bytes));
                          if (client->vhost_name().empty() || !clients_.takes(key)) return;
                          clients_.add(key, {},
                                       {{"name", client->name()},
                                        {"user", client->user()},
                                        {"vhost", client->vhost_name()},
                                        {"user_provided_name", client->user_provided_name()},
                                        {"memory", bytes}});
                        });
}

json::object MemorySurvey::parts(const AdminCall& call, const ProcessMemory& process) const {
  const std::uint64_t groups = replica::ReplicaMemory(call.app->group()->replica()).groups();
  const std::uint64_t delayed = call.broker().memory().account(MemoryUse::delayed_messages).used();
  const std::uint64_t queues = queue_bytes_ - std::min(queue_bytes_, delayed);
  json::object parts{{"queue_procs", queues},
                     {"queue_copies", copy_bytes_ + groups * kCopyBytes},
                     {"metadata_store", metadata_bytes_},
                     {"metrics", call.node.sampler ? call.node.sampler->memory_bytes() : 0},
                     {"code", process.code}};
  for (std::size_t index = 0; index < kMemoryUses; ++index) {
    const auto use = static_cast<MemoryUse>(index);
    // The survey has counted the bodies and the definitions.
    if (use != MemoryUse::resident_bodies && use != MemoryUse::definitions)
      parts[name_of(use)] = call.broker().memory().account(use).used();
  }
  // The queues of the log are made before the app.
  const std::uint64_t runtime = call.app->memory().runtime_bytes();
  const std::uint64_t log = call.broker().memory().account(MemoryUse::log_lines).used();
  parts["runtime"] = runtime - std::min(runtime, log);
  std::uint64_t rest = process.resident;
  for (const auto& part : parts) rest -= std::min(rest, part.value().to_number<std::uint64_t>());
  // Each queue counts a body that it shares with others, so the sum is only an upper bound.
  const std::uint64_t bodies = std::min(body_bytes_, rest);
  parts["queue_procs"] = queues + bodies;
  rest -= bodies;
  // The allocator also counts pages that it has never touched.
  const std::uint64_t unused = std::min(rest, process.unused);
  parts["allocated_unused"] = unused;
  parts["other_system"] = rest - unused;
  return parts;
}

json::object MemorySurvey::result(const AdminCall& call, const ProcessMemory& process) {
  call.app->measure_memory();
  const NodeMemory& memory = call.broker().memory();
  json::array uses, clients;
  for (std::size_t index = 0; index < kMemoryUses; ++index) {
    const auto use = static_cast<MemoryUse>(index);
    const MemoryAccount& account = memory.account(use);
    uses.push_back(
        json::object{{"name", name_of(use)}, {"used", account.used()}, {"share", account.share()}});
  }
  while (!clients_.empty()) clients.push_back(clients_.take().row);
  const config::MemorySizes& sizes = call.app->memory().sizes();
  return {{"memory", parts(call, process)},
          {"total", process.resident},
          {"limit", call.app->monitor().memory_total()},
          {"budget", memory.budget()},
          {"uses", std::move(uses)},
          {"largest_clients", std::move(clients)},
          {"sizes", json::object{{"max_message_size", sizes.max_message_size},
                                 {"warren.journal_bytes", sizes.journal_bytes},
                                 {"warren.queue_memory", sizes.queue_memory},
                                 {"warren.queues_memory", sizes.queues_memory},
                                 {"warren.store_write_buffer", sizes.write_buffer},
                                 {"warren.store_block_cache", sizes.block_cache},
                                 {"warren.peer_window", sizes.peer_window}}}};
}

}  // namespace

void report_memory(const AdminCall& call, const char* cause,
                   std::function<void(const AdminCall&, json::object)> then) {
  const auto survey = std::make_shared<MemorySurvey>(call);
  call.node.loop().background_tasks().add(cause, [call, survey, then = std::move(then)] {
    if (call.sink->closed() || !call.goes_on()) return false;
    if (survey->step(call)) return true;
    then(call, survey->result(call, measure_process_memory()));
    return false;
  });
}

}  // namespace warren::server
