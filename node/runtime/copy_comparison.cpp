#include "node/runtime/copy_comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <chrono>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <utility>

#include "base/plumbing/durable_file.h"
#include "base/plumbing/json_reader.h"
#include "cluster/transport/auth/crypto.h"
#include "node/queues/logs/content_comparison.h"
#include "node/queues/logs/copy_audit.h"
#include "node/queues/logs/extra_messages.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/queue_groups.h"
#include "node/queues/logs/state_comparison.h"
#include "node/runtime/digest_calls.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"

namespace warren::server {

namespace json = boost::json;
using queue_logs::CopyVerdict;

namespace {

constexpr int kLoggedPerPass = 10;
constexpr Millis kComparisonPause = 100, kComparisonAnswer = 2'000;

/// Null without a sound copy here. Requires: `uid` is that of a queue.
queue_logs::CopyMachine* copy_machine_of(App& app, metadata::QueueUid uid) {
  return queue_logs::sound_copy(app.group()->replica(), uid);
}

/// Adds a file to the folder, and deletes all but the newest files. The names sort by age. Returns
/// the deleted files.
Result<std::vector<std::string>> keep_outvoted_file(const std::string& folder,
                                                    const std::string& name,
                                                    const std::string& text) {
  constexpr std::size_t kFiles = 16;
  std::error_code ec;
  std::filesystem::create_directories(folder, ec);
  if (auto written = replace_file(folder + "/" + name, text, 0640); !written)
    return written.error();
  std::set<std::filesystem::path> older;
  for (std::filesystem::directory_iterator at(folder, ec), end; !ec && at != end; at.increment(ec))
    if (at->path().extension() == ".jsonl" && at->path().filename() != name)
      older.insert(at->path());
  std::vector<std::string> deleted;
  for (; older.size() >= kFiles; older.erase(older.begin()))
    if (std::filesystem::remove(*older.begin(), ec)) deleted.push_back(older.begin()->string());
  return deleted;
}

/// The majority may be wrong, so the messages that the leader does not hold outlive the copy.
/// `held` is the leader's held_positions(), of which only those below `equal_to` count.
Result<std::vector<queue_logs::ExtraMessage>> read_extra_messages(App& app, metadata::QueueUid uid,
                                                                  const json::value* held,
                                                                  std::uint64_t equal_to) {
  constexpr std::size_t kMostBytes = 16 << 20;  // the messages are read on the event loop
  const queue_logs::CopyMachine* copy = copy_machine_of(app, uid);
  if (copy == nullptr || held == nullptr || !held->is_array())
    return make_error(Errc::unavailable, "the copy cannot be compared with that of the leader");
  std::vector<std::uint64_t> positions;
  for (const json::value& number : held->get_array()) positions.push_back(natural_of(number));
  queue_logs::keep_positions_below(positions, equal_to);
  return queue_logs::extra_messages(
      *copy, positions, [&](raft::Index index) { return app.group()->replica().entry(uid, index); },
      kMostBytes);
}

/// This function waits for the disc, so it runs on another thread. Returns the line for the log.
Result<std::string> save_extra_messages(const std::string& folder, const std::string& name,
                                        const metadata::QueueDef& def,
                                        const std::vector<queue_logs::ExtraMessage>& extra) {
  std::string text;
  for (const queue_logs::ExtraMessage& message : extra) {
    json::object line;
    line["vhost"] = def.vhost;
    line["queue"] = def.name;
    line["position"] = message.position;
    line["exchange"] = message.exchange;
    line["routing_key"] = message.routing_key;
    line["properties"] = transport::to_base64(message.properties);
    line["payload"] = transport::to_base64(message.body);
    text += json::serialize(line) + "\n";
  }
  const auto deleted = keep_outvoted_file(folder, name, text);
  if (!deleted) return deleted.error();
  std::string line = fmt::format(
      "{} messages of queue '{}' in vhost '{}' that its leader does not hold are saved in {}/{}",
      extra.size(), def.name, def.vhost, folder, name);
  for (const std::string& path : *deleted)
    line += fmt::format("; the oldest file, {}, is deleted with the messages in it", path);
  return line;
}

}  // namespace

json::object answer_set_copy_aside(App& app, const json::object& request) {
  const json::value* queue = request.if_contains("queue");
  const json::value* member = request.if_contains("member");
  const auto* def =
      queue == nullptr ? nullptr : app.broker().catalogue().find_queue(natural_of(*queue));
  const bool aside =
      def != nullptr && member != nullptr && def->has_copy(natural_of(*member)) &&
      copy_machine_of(app, def->uid) != nullptr &&
      app.queue_groups().members().set_aside(def->uid, raft::NodeId(natural_of(*member)));
  json::object answer;
  answer["aside"] = aside;
  if (!aside) return answer;
  const auto held = queue_logs::held_positions(*copy_machine_of(app, def->uid));
  answer["held"] = json::array(held.begin(), held.end());
  return answer;
}

/// The comparisons of one run of the broker.
struct CopyComparison::Running {
  std::shared_ptr<char> alive{std::make_shared<char>()};
  std::shared_ptr<queue_logs::ComparisonHost> host;
  std::optional<queue_logs::StateComparison> states;
  std::optional<queue_logs::ContentComparison> contents;
};

CopyComparison::CopyComparison(Node& node)
    : node_(node),
      interval_(node.config().get_int("warren.copy_compare_interval")),
      timer_(node.loop().io()) {
  if (interval_ != config::kInfinity) after(interval_);
}

CopyComparison::~CopyComparison() = default;

void CopyComparison::answer(const json::object& arguments,
                            std::function<void(json::object)> done) const {
  answer_copy_digests(make_comparison_host(node_, alive_), arguments, std::move(done));
}

void CopyComparison::after(Millis ms) {
  timer_.expires_after(std::chrono::milliseconds(ms));
  timer_.async_wait([this](boost::system::error_code cancelled) {
    if (!cancelled) step();
  });
}

void CopyComparison::step() {
  if (saving_.valid()) return await_saving();
  App* const app = node_.app();
  if (app == nullptr) {
    running_.reset();
    outvoted_.clear();
    differs_from_.clear();
    drop_next();
    return after(interval_);
  }
  node_.loop().refresh();
  if (!outvoted_.empty()) return rebuild_next(*app);
  if (!running_ || !running_->host->is_running()) start();
  logged_ = 0;
  after(interval_);
}

void CopyComparison::start() {
  running_ = std::make_unique<Running>();
  running_->host = make_comparison_host(node_, running_->alive);
  running_->states.emplace(
      running_->host, interval_,
      queue_logs::StateComparison::Links{[this](std::size_t copies) { counts_.agreed += copies; },
                                         std::bind_front(&CopyComparison::on_different_state, this),
                                         [this] { return !outvoted_.empty(); }});
  running_->contents.emplace(running_->host, interval_,
                             std::bind_front(&CopyComparison::on_different_messages, this));
}

void CopyComparison::add_outvoted(metadata::QueueUid uid) {
  if (std::ranges::count(outvoted_, uid) == 0) outvoted_.push_back(uid);
  // If the timer has no wait to cancel, a step is under way, and will set it again.
  if (outvoted_.size() == 1 && timer_.cancel() != 0) after(kComparisonPause);
}

void CopyComparison::on_different_state(const metadata::QueueDef& def, CopyVerdict verdict) {
  if (verdict == CopyVerdict::undecided) {
    ++counts_.undecided;
    if (logged_++ >= kLoggedPerPass) return;
    node_.log().warning(LogArea::queue,
                        "the copy of queue '{}' in vhost '{}' on this node differs from another "
                        "copy at the same log index; no majority says which of them is right",
                        def.name, def.vhost);
    return;
  }
  add_outvoted(def.uid);
  ++counts_.outvoted;
  node_.log().error(LogArea::queue,
                    "the copy of queue '{}' in vhost '{}' on this node differs from the majority "
                    "of its copies at the same log index, and is rebuilt",
                    def.name, def.vhost);
}

/// A stream is not rebuilt, because the messages that only it holds cannot be saved.
void CopyComparison::on_different_messages(const metadata::QueueDef& def, CopyVerdict verdict,
                                           queue_logs::ContentCursor entry) {
  const bool is_outvoted = verdict == CopyVerdict::outvoted;
  const bool is_rebuilt = is_outvoted && def.type != metadata::QueueType::stream;
  if (is_rebuilt && !differs_from_.emplace(def.uid, entry.position).second) return;
  if (is_rebuilt) add_outvoted(def.uid);
  ++(is_outvoted ? counts_.outvoted : counts_.undecided);
  if (!is_rebuilt && logged_++ >= kLoggedPerPass) return;
  node_.log().error(LogArea::queue,
                    "the copy of queue '{}' in vhost '{}' on this node differs from {} in the "
                    "messages of log entry {}, and is {}",
                    def.name, def.vhost,
                    is_outvoted ? "the majority of its copies" : "another copy", entry.index,
                    is_rebuilt ? "rebuilt" : "left as it is");
}

/// If the copy still differs, the next pass finds it again.
void CopyComparison::drop_next() {
  if (!outvoted_.empty()) {
    differs_from_.erase(outvoted_.front());
    outvoted_.pop_front();
  }
  attempts_ = 0;
  saved_ = false;
}

void CopyComparison::give_up(const Error& why) {
  App* const app = node_.app();
  const auto* def =
      app == nullptr ? nullptr : app->broker().catalogue().find_queue(outvoted_.front());
  if (def != nullptr)
    node_.log().error(LogArea::queue,
                      "the copy of queue '{}' in vhost '{}' is not rebuilt, because the messages "
                      "that only it holds cannot be saved: {}",
                      def->name, def->vhost, why.text);
  drop_next();
}

/// The leader is asked again afterwards, because the copy may be back in its group by then.
void CopyComparison::await_saving() {
  if (saving_.wait_for(std::chrono::seconds(0)) == std::future_status::ready) {
    if (const auto line = saving_.get(); line) {
      node_.log().warning(LogArea::queue, "{}", *line);
      saved_ = true;
    } else {
      give_up(line.error());
    }
  }
  after(kComparisonPause);
}

void CopyComparison::on_set_aside(App& app, const metadata::QueueDef& def,
                                  const json::value* held) {
  if (!saved_) {
    const auto differs = differs_from_.find(def.uid);
    auto extra = read_extra_messages(app, def.uid, held,
                                     differs == differs_from_.end() ? UINT64_MAX : differs->second);
    if (!extra) return give_up(extra.error());
    if (!extra->empty()) {
      saving_ = std::async(
          std::launch::async, save_extra_messages, node_.settings().data_dir + "/outvoted",
          fmt::format("{:015}-{}.jsonl", node_.loop().wall_ms(), def.uid), def, std::move(*extra));
      return;
    }
  }
  // The copy lasts until the next turn. An answer that is under way must not outvote it again,
  // because its sound successor would then be rebuilt too.
  if (queue_logs::CopyMachine* copy = copy_machine_of(app, def.uid)) copy->comparison() = {};
  app.queue_groups().renew_copy(def.uid);
  ++counts_.rebuilt;
  drop_next();
}

/// The group first agrees to go on without the copy, so that nothing depends on it when it goes.
void CopyComparison::rebuild_next(App& app) {
  constexpr int kAttempts = 100;
  const metadata::QueueUid uid = outvoted_.front();
  const auto& catalogue = app.broker().catalogue();
  const auto* def = catalogue.find_queue(uid);
  const raft::Core* core = app.group()->replica().core(uid);
  const raft::NodeId self = app.group()->self();
  if (def == nullptr || core == nullptr || ++attempts_ > kAttempts) {
    drop_next();
    return after(kComparisonPause);
  }
  const auto* leader = catalogue.find_member(app.broker().queues().leader_of(uid));
  if (core->role() == raft::Role::leader) {
    for (const raft::NodeId heir : core->config().voters)
      if (heir != self && app.group()->answers(heir) && app.queue_groups().hand_over(uid, heir))
        break;
    node_.loop().want_turn();
  }
  if (core->role() == raft::Role::leader || leader == nullptr || leader->id == self.value)
    return after(kComparisonPause);
  node_.cluster().ask_members(
      {leader->name}, "set_copy_aside", {{"queue", uid}, {"member", self.value}}, kComparisonAnswer,
      [this, uid](const std::vector<transport::NodeAnswer>& answers) {
        const json::value* answer =
            !answers.empty() && answers.front().answer ? &answers.front().answer->result : nullptr;
        const json::value* aside = member_in(answer, "aside");
        const auto* queue =
            node_.app() == nullptr ? nullptr : node_.app()->broker().catalogue().find_queue(uid);
        if (queue != nullptr && aside != nullptr && *aside == true)
          on_set_aside(*node_.app(), *queue, member_in(answer, "held"));
        after(kComparisonPause);
      });
}

}  // namespace warren::server
