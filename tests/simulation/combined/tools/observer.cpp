#include <boost/json/serialize.hpp>

#include "node/broker/definitions/definitions.h"
#include "node/broker/reconciliation/differences.h"
#include "node/broker/risks/policy_survey.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/keys/key_report.h"
#include "node/queues/queue/queue.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

/// Goes through the ready messages of a queue, and then through the unacknowledged ones.
class ContentsListing {
 public:
  ContentsListing(const History& history, const std::shared_ptr<broker::ServedQueue>& queue)
      : history_(history), queue_(queue) {}

  /// Returns false at the end.
  bool step(broker::ServedQueue& served) {
    const auto show = [this](const broker::Delivery& delivery) {
      for (const MessageId id : messages_of(history_, delivery.message)) listed.insert(id);
      next_ = delivery.position + 1;
    };
    broker::Peeked result = broker::Peeked::shown;
    while (!is_at_held_ && result == broker::Peeked::shown) result = served.look(next_, show);
    if (result == broker::Peeked::reading) return true;
    auto* const queue = dynamic_cast<broker::Queue*>(&served);
    if (queue == nullptr) return false;
    if (!std::exchange(is_at_held_, true)) next_ = 1;
    for (const broker::HeldBy& held : queue->browser().held_from(next_, SIZE_MAX))
      if (queue->browser().look_at_held(held, show) == broker::Peeked::reading) return true;
    return false;
  }
  bool is_of(const std::shared_ptr<broker::ServedQueue>& served) const {
    return served && served == queue_.lock();
  }

  std::set<MessageId> listed;

 private:
  const History& history_;
  const std::weak_ptr<broker::ServedQueue> queue_;
  broker::Position next_{1};
  bool is_at_held_{false};
};

void check_account(const Queue& queue, const broker::QueueStats& stats) {
  const broker::MessageAccount& account = stats.account;
  if (account.initial + account.received != account.departed() + stats.ready + stats.unacked)
    throw Violation{"account-adds-up",
                    fmt::format("'{}' began with {}, received {}, lost {}, and has {} and {}",
                                queue.name, account.initial, account.received, account.departed(),
                                stats.ready, stats.unacked)};
}

void check_key_survey(const Queue& queue, broker::Queue& served) {
  broker::Browser browser = served.browser();
  browser.read_keys();
  broker::KeySurvey survey{.limit = 1'000};
  while (!browser.survey_keys(survey)) continue;
  broker::LookAheadReport report;
  if (!browser.report_look_ahead(report)) return;
  std::uint64_t messages = 0;
  for (const broker::KeyReport& key : survey.largest) messages += key.waiting + key.unacknowledged;
  // A key that only waits for the commit of its last acknowledgement is counted, but not listed.
  if (survey.largest.size() > report.keys || messages != report.messages ||
      report.tally.without_key != 0)
    throw Violation{
        "account-adds-up",
        fmt::format("'{}' lists {} keys with {} messages, and counts {} with {}", queue.name,
                    survey.largest.size(), messages, report.keys, report.messages)};
}

/// Returns the commands that bring the definitions into the catalogue.
std::vector<metadata::Command> import_or_fail(const std::string& definitions,
                                              const metadata::Catalogue& catalogue) {
  auto commands = broker::import_definitions(definitions, catalogue, {});
  if (!commands) throw Violation{"export-is-whole", commands.error().text};
  return std::move(*commands);
}

void check_export(const History& history, const metadata::Catalogue& catalogue) {
  const std::string definitions = broker::export_definitions(catalogue, {});
  if (const auto changes = import_or_fail(definitions, catalogue); !changes.empty())
    throw Violation{"export-is-whole",
                    "its import changes " +
                        broker::subject_of(broker::step_of_command(changes.front(), catalogue))};
  const broker::DefinitionsDocument document{{}, definitions};
  const auto plan = broker::plan_definitions({&document, 1}, catalogue, {.is_import = true});
  if (!plan || !plan->kept.empty())
    throw Violation{"export-is-whole", plan ? plan->kept.front() : plan.error().text};
  metadata::Catalogue empty;
  metadata::PutCluster founding{catalogue.cluster()};
  if (!empty.apply(founding)) throw Violation{"simulator", "a catalogue cannot be founded"};
  std::set<std::string> declared;
  for (const metadata::Command& command : import_or_fail(definitions, empty))
    if (const auto* declaration = std::get_if<metadata::DeclareQueue>(&command))
      declared.insert(declaration->def.name);
  for (const Queue& queue : history.queues)
    if (const auto* def = catalogue.find_queue("/", queue.name);
        def != nullptr && !def->exclusive && queue.type != Queue::Type::mqtt_session &&
        !declared.contains(queue.name))
      throw Violation{"export-is-whole", "it lacks " + queue.name};
}

/// Asks what a policy with a length limit would do. It matches only one queue.
void check_policy_report(const Queue& queue, const metadata::Catalogue& catalogue) {
  const metadata::Command command = metadata::PutPolicy{
      {"/", "probe", "^" + queue.name + "$", "queues", R"({"max-length-bytes":7})", 9}};
  const boost::json::object report = broker::survey_policies(catalogue, {&command, 1}, 0);
  const boost::json::array& groups = report.at("groups").as_array();
  const bool names_queue =
      groups.size() == 1 && groups[0].at("names").at(0).as_string() == queue.name &&
      groups[0].at("count").to_number<int>() == 1 && !groups[0].at("risks").as_array().empty();
  if (catalogue.find_queue("/", queue.name) != nullptr ? !names_queue : !groups.empty())
    throw Violation{"policy-report-is-true",
                    queue.name + " gets " + boost::json::serialize(report)};
}

class QueueObserver final : public ApiUser {
 public:
  explicit QueueObserver(Scene& scene) : ApiUser(scene, "observer") {}

 private:
  void work() override {
    if (!has_traffic()) return;
    rest(kSecond);
    const QueueId id = world_.prng.below(history_.queues.size());
    const bool lists = world_.prng.chance(1, 2);
    const Machine* machine = line_.choose_node([&](broker::Broker& broker) {
      return !lists || served_queue(broker, history_.queues[id]);
    });
    if (machine == nullptr) return;
    const metadata::Catalogue& catalogue = machine->app()->broker().catalogue();
    if (world_.prng.chance(1, 40)) check_export(history_, catalogue);
    if (world_.prng.chance(1, 20)) check_policy_report(history_.queues[id], catalogue);
    line_.send(*machine, [this, id, lists](const ApiCallRef& call) {
      lists ? list(call, id) : ask(call, id);
    });
  }

  /// Does nothing if the client has left.
  static void record(ApiCall& call, Observation observation) {
    if (!call.answer()) return;
    observation.span = call.history.connections[call.connection].open;
    call.history.observations.push_back(std::move(observation));
  }

  void list(const ApiCallRef& call, QueueId id) {
    const Queue& queue = history_.queues[id];
    const auto served = served_queue(call->app.broker(), queue);
    if (auto* own = dynamic_cast<broker::Queue*>(served.get());
        own != nullptr && broker::ServedContents::can_read(*own)) {
      check_account(queue, own->stats());
      if (queue.has_message_groups) check_key_survey(queue, *own);
    }
    run_steps(call,
              [call, id, &queue, listing = std::make_shared<ContentsListing>(history_, served)] {
                const auto current = served_queue(call->app.broker(), queue);
                if (!listing->is_of(current))
                  call->answer();
                else if (listing->step(*current))
                  return true;
                record(*call, {.queue = id, .listed = listing->listed});
                return false;
              });
  }

  /// The question goes through a pipe unless the node serves the queue.
  void ask(const ApiCallRef& call, QueueId id) {
    const auto queue = call->app.broker().endpoint("/", history_.queues[id].name);
    if (!queue) return void(call->answer());
    if (world_.prng.chance(1, 2))
      return queue->ask_stats([call, id](const broker::Asked<broker::QueueStats>& stats) {
        if (stats.error != broker::QueueError::none) call->answer();
        record(*call, {.queue = id, .messages = stats.value.ready + stats.value.unacked});
      });
    queue->ask_consumers([call, id](const broker::Asked<std::vector<broker::ConsumerInfo>>& all) {
      if (all.error != broker::QueueError::none) call->answer();
      record(*call, {.queue = id, .consumers = all.value.size()});
    });
  }
};

}  // namespace

std::unique_ptr<ApiUser> make_observer(Scene& scene) {
  return std::make_unique<QueueObserver>(scene);
}

}  // namespace warren::simulation::combined
