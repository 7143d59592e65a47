// It follows node/control/mqtt/admin_mqtt_state.cpp.
#include <map>

#include "node/protocols/mqtt/state/retained.h"
#include "node/protocols/mqtt/state/saved_state.h"
#include "node/protocols/mqtt/state/sessions.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

namespace mqtt_state = broker::mqtt_state;

class MqttOperator final : public ApiUser {
 public:
  MqttOperator(Scene& scene, const Flow& flow)
      : ApiUser(scene, flow.name + "-mqtt-operator"), flow_(flow) {}

 private:
  using Retained = std::map<std::string, MessageId>;

  void work() override {
    using Step = void (MqttOperator::*)(const ApiCallRef&);
    const Machine* machine = line_.choose_node();
    if (machine == nullptr || !scene_.is_operable) return;
    rest(3 * kSecond);
    const Step step = flow_.discards == Discard::mqtt_session
                          ? pick<Step>(world_.prng, {&MqttOperator::delete_session,
                                                     &MqttOperator::save, &MqttOperator::load})
                          : pick<Step>(world_.prng, {&MqttOperator::clear, &MqttOperator::list,
                                                     &MqttOperator::save, &MqttOperator::load});
    scene_.hurry_clients();
    line_.send(*machine, [this, step](const ApiCallRef& call) { (this->*step)(call); });
  }

  void delete_session(const ApiCallRef& call) {
    broker::Broker& broker = call->app.broker();
    const auto* entry =
        mqtt_state::find_entry(broker, "/", mqtt_state::session_key(flow_.name + "q0"));
    if (entry == nullptr || entry->holder != 0) return void(call->answer());
    world_.trace("{} deletes the session", name());
    const std::size_t request = history_.requests.size();
    history_.requests.push_back(
        {Request::Kind::delete_queue, flow_.queues.front().id, call->connection, world_.now()});
    history_.requests.back().is_wholesale = true;
    mqtt_state::sessions_of(broker).expire(
        *entry, [this, call, request](const Result<void>& result) {
          if (call->answer() && result) history_.requests[request].succeeded_at = world_.now();
        });
  }

  Retained find_retained(const broker::Broker& broker) const {
    Retained found;
    const auto add = [&](std::string_view topic, broker::MessageView message) {
      found.emplace(topic, message_of(history_, message.body()));
      return true;
    };
    for (mqtt_state::RetainedWalk walk("/", flow_.name + "/#");
         walk.some(broker.catalogue(), broker.wall_ms(), 2, add);)
      continue;
    return found;
  }

  void list(const ApiCallRef& call) {
    const Retained found = find_retained(call->app.broker());
    for (const int key : flow_.publishers.front().keys) {
      ValueAccess read{ValueAccess::Kind::read,
                       flow_.mqtt_topic(key),
                       std::nullopt,
                       call->connection,
                       {world_.now(), world_.now()}};
      if (found.contains(read.name)) read.value = found.at(read.name);
      history_.value_accesses.push_back(std::move(read));
    }
    call->answer();
  }

  void clear(const ApiCallRef& call) {
    const std::size_t first = history_.value_accesses.size();
    mqtt_state::Change change{"/"};
    for (const auto& [topic, message] : find_retained(call->app.broker())) {
      change.erase.push_back(mqtt_state::kRetained + topic);
      record_write(call, topic, std::nullopt);
    }
    apply(call, {change}, first);
  }

  void save(const ApiCallRef& call) {
    const broker::Broker& broker = call->app.broker();
    for (const auto& [topic, message] : find_retained(broker))
      retained_when_saved_[topic] = message;
    if (const auto* entries = mqtt_state::state_of(broker.catalogue(), "/"))
      for (const auto& [key, entry] : *entries)
        if (auto saved = mqtt_state::saved_entry(entry);
            saved && key.substr(1).starts_with(flow_.name))
          saved_[key] = std::move(*saved);
    call->answer();
  }

  void load(const ApiCallRef& call) {
    const std::size_t first = history_.value_accesses.size();
    std::vector<metadata::Command> commands;
    for (const auto& [key, saved] : saved_) {
      auto change = mqtt_state::restoring_change(call->app.broker(), saved);
      if (!change) throw Violation{"restore-is-whole", change.error().text};
      if (change->put.empty()) continue;
      commands.emplace_back(std::move(*change));
      if (const std::string topic = key.substr(1); key.front() == mqtt_state::kRetained)
        record_write(call, topic, retained_when_saved_.at(topic));
    }
    apply(call, std::move(commands), first);
  }

  void record_write(const ApiCallRef& call, const std::string& topic,
                    std::optional<MessageId> message) {
    history_.value_accesses.push_back(
        {ValueAccess::Kind::write, topic, message, call->connection, {world_.now()}});
  }

  /// The commands make the writes that have been recorded from the index `first` on.
  void apply(const ApiCallRef& call, std::vector<metadata::Command> commands, std::size_t first) {
    world_.trace("{} proposes {} commands", name(), commands.size());
    const auto done = [this, call, first,
                       end = history_.value_accesses.size()](const Result<void>& result) {
      if (!call->answer() || !result) return;
      for (std::size_t n = first; n < end; ++n) history_.value_accesses[n].span.end = world_.now();
    };
    call->app.broker().apply_all(std::move(commands), done, ApiIdentity(call).actor);
  }

  const Flow& flow_;
  std::map<std::string, boost::json::object> saved_;  ///< the last copy of each entry, by its key
  Retained retained_when_saved_;
};

}  // namespace

std::unique_ptr<ApiUser> make_mqtt_operator(Scene& scene, const Flow& flow) {
  return std::make_unique<MqttOperator>(scene, flow);
}

}  // namespace warren::simulation::combined
