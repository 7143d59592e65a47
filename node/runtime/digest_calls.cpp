#include "node/runtime/digest_calls.h"

#include <array>
#include <boost/asio/steady_timer.hpp>
#include <boost/json.hpp>
#include <chrono>
#include <ctime>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/app/data_repair.h"
#include "node/queues/logs/digest_exchange.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/queue_groups.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"

namespace warren::server {

namespace json = boost::json;
using queue_logs::DigestRequest;
using queue_logs::NumberList;
using queue_logs::NumberLists;

namespace {

struct DigestCall {
  const char* request;
  const char* answer;
  Millis limit_ms;
};
/// In the order of DigestRequest::Kind.
constexpr std::array<DigestCall, 4> kDigestCalls{{{"queues", "digests", 2'000},
                                                  {"entries", "contents", 2'000},
                                                  {"queue_ranges", "hashes", 5'000},
                                                  {"entry_ranges", "hashes", 5'000}}};

NumberList number_list_in(const json::value& list) {
  NumberList numbers;
  if (!list.is_array()) return numbers;
  for (const json::value& value : list.get_array()) numbers.push_back(natural_of(value));
  return numbers;
}

NumberLists number_lists_in(const json::value* lists) {
  NumberLists all;
  if (lists == nullptr || !lists->is_array()) return all;
  for (const json::value& list : lists->get_array()) all.push_back(number_list_in(list));
  return all;
}

json::array json_of_lists(const NumberLists& lists) {
  json::array all;
  for (const NumberList& list : lists) all.emplace_back(json::array(list.begin(), list.end()));
  return all;
}

class NodeComparisonHost final : public queue_logs::ComparisonHost,
                                 public std::enable_shared_from_this<NodeComparisonHost> {
 public:
  NodeComparisonHost(Node& node, std::weak_ptr<void> owner)
      : node_(node),
        app_(*node.app()),
        replica_(app_.group()->replica()),
        incarnation_(node.local_state().incarnation),
        owner_(std::move(owner)) {}

  bool is_running() override {
    if (owner_.expired()) return false;
    if (node_.app() != &app_ || node_.local_state().incarnation != incarnation_ ||
        &app_.group()->replica() != &replica_)
      owner_.reset();
    return !owner_.expired();
  }
  raft::NodeId self() override { return app_.group()->self(); }
  const replica::ReplicaNode& replica() override { return replica_; }
  const metadata::QueueDef* queue(metadata::QueueUid uid) override {
    return app_.broker().catalogue().find_queue(uid);
  }
  queue_logs::CopyMachine* copy(metadata::QueueUid uid) override {
    if (uid == kMetadataGroup) return nullptr;
    return queue_logs::sound_copy(replica_, uid);
  }
  metadata::QueueUid next_copy(metadata::QueueUid after) override {
    return app_.queue_groups().members().next_to_look_at({}, after);
  }
  const std::set<metadata::QueueUid>& uncompared() override {
    return app_.queue_groups().changes().uncompared;
  }

  std::uint64_t large_digest(metadata::QueueUid uid, raft::Index index) override {
    DataRepair& repair = app_.group()->repair();
    const auto logs = repair.copies().readable_logs(uid);
    if (logs.size() != 1) return 0;  // The copy is being refilled.
    return repair.large_digests().digest(logs.front(), index).value_or(queue_logs::kDigestPending);
  }

  std::set<std::uint64_t> peers() override {
    std::set<std::uint64_t> peers;
    for (const auto& [id, member] : app_.broker().catalogue().members())
      if (id != self().value && app_.group()->answers(raft::NodeId(id))) peers.insert(id);
    return peers;
  }

  void ask(std::uint64_t peer, const DigestRequest& request, Answer done) override {
    const DigestCall& call = kDigestCalls.at(static_cast<std::size_t>(request.kind));
    json::array lists = json_of_lists(request.lists);
    json::object arguments;
    if (request.kind == DigestRequest::Kind::states)
      arguments[call.request] = std::move(lists.front());
    else
      arguments[call.request] = std::move(lists);
    node_.cluster().ask_members(
        {app_.member_name(peer)}, "copy_digests", arguments, call.limit_ms,
        [host = shared_from_this(), field = call.answer,
         done = std::move(done)](const std::vector<transport::NodeAnswer>& answers) {
          if (!host->is_running()) return;
          if (answers.empty() || !answers.front().answer) return done({});
          done(number_lists_in(member_in(&answers.front().answer->result, field)));
        });
  }

  void after(Millis ms, std::function<void()> then) override {
    const auto timer = std::make_shared<boost::asio::steady_timer>(node_.loop().io(),
                                                                   std::chrono::milliseconds(ms));
    timer->async_wait([timer, host = shared_from_this(),
                       then = std::move(then)](boost::system::error_code cancelled) {
      if (cancelled || !host->is_running()) return;
      host->node_.loop().refresh();
      const LongTurns::Watch watch(host->node_.loop().long_turns(), "copy_comparison");
      then();
    });
  }

  std::int64_t processor_us() override {
    timespec used{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return std::int64_t{used.tv_sec} * 1'000'000 + used.tv_nsec / 1'000;
  }

 private:
  Node& node_;
  App& app_;
  replica::ReplicaNode& replica_;
  const std::uint64_t incarnation_;
  std::weak_ptr<void> owner_;
};

}  // namespace

std::shared_ptr<queue_logs::ComparisonHost> make_comparison_host(Node& node,
                                                                 std::weak_ptr<void> owner) {
  return std::make_shared<NodeComparisonHost>(node, std::move(owner));
}

void answer_copy_digests(std::shared_ptr<queue_logs::ComparisonHost> host,
                         const json::object& arguments, std::function<void(json::object)> done) {
  DigestRequest request;
  for (std::size_t n = 0; n < kDigestCalls.size(); ++n) {
    const json::value* lists = arguments.if_contains(kDigestCalls.at(n).request);
    if (lists == nullptr || !lists->is_array()) continue;
    request.kind = static_cast<DigestRequest::Kind>(n);
    request.lists = request.kind == DigestRequest::Kind::states
                        ? NumberLists{number_list_in(*lists)}
                        : number_lists_in(lists);
  }
  const char* field = kDigestCalls.at(static_cast<std::size_t>(request.kind)).answer;
  queue_logs::answer_digest_request(std::move(host), std::move(request),
                                    [field, done = std::move(done)](const NumberLists& lists) {
                                      json::object answer;
                                      answer[field] = json_of_lists(lists);
                                      done(std::move(answer));
                                    });
}

}  // namespace warren::server
