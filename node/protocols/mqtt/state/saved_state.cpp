#include "node/protocols/mqtt/state/saved_state.h"

#include <boost/json.hpp>
#include <string>
#include <utility>

#include "base/encoding.h"
#include "base/plumbing/json_reader.h"
#include "node/broker/broker.h"
#include "node/message/properties.h"
#include "node/protocols/mqtt/state/budgets.h"
#include "node/protocols/mqtt/state/entries.h"

namespace warren::broker::mqtt_state {

namespace {

bool add_saved_session(Broker& broker, Change& change, const boost::json::object& saved) {
  const boost::json::value *expiry = saved.if_contains("expiry_s"),
                           *queues = saved.if_contains("queues");
  if (expiry == nullptr || queues == nullptr || !queues->is_array()) return false;
  boost::system::error_code wrong;
  SessionRecord session{expiry->to_number<std::uint32_t>(wrong)};
  for (const boost::json::value& name : queues->get_array())
    if (name.is_string()) session.queues.emplace_back(name.get_string());
  const bool expires = session.expiry_s != kNeverExpires;
  session.ends_ms = expires ? static_cast<std::uint64_t>(broker.wall_ms()) +
                                  std::uint64_t{1'000} * session.expiry_s
                            : SessionRecord::kNever;
  change.put.push_back({.key = session_key(text_in(saved, "client_id")),
                        .revision = new_revision(broker),
                        .due_ms = expires ? session.ends_ms : 0,
                        .value = encode(session)});
  return !wrong && session.expiry_s > 0;
}

bool add_saved_message(Broker& broker, Change& change, const boost::json::object& saved) {
  const std::string record = from_base64(text_in(saved, "record")).value_or("");
  if (!MessageView::valid(record)) return false;
  const MessageView message(record.data());
  amqp::PropertiesScan scan;
  if (message.body_size() == 0 || !amqp::scan_properties(message.props(), scan)) return false;
  add_retained(broker, change, text_in(saved, "topic"), message);
  return true;
}

}  // namespace

bool is_copied_to_standby(std::string_view key) {
  return key.starts_with(kSession) || key.starts_with(kRetained);
}

std::optional<boost::json::object> saved_entry(const metadata::ClientStateEntry& entry) {
  const std::string_view name = std::string_view(entry.key).substr(1);
  if (entry.key.front() == kRetained)
    return boost::json::object{
        {"vhost", entry.vhost}, {"topic", name}, {"record", to_base64(entry.value)}};
  const auto session = entry.key.front() == kSession ? decode_session(entry.value) : std::nullopt;
  if (!session || session->expiry_s == 0) return std::nullopt;
  return boost::json::object{{"vhost", entry.vhost},
                             {"client_id", name},
                             {"expiry_s", session->expiry_s},
                             {"queues", boost::json::value_from(session->queues)}};
}

Result<Change> restoring_change(Broker& broker, const boost::json::object& saved) {
  Change change{text_in(saved, "vhost")};
  const bool valid = saved.contains("topic") ? add_saved_message(broker, change, saved)
                                             : add_saved_session(broker, change, saved);
  if (!valid)
    return make_error(Errc::invalid_argument, "a saved MQTT session or message is malformed");
  if (find_entry(broker, change.vhost, change.put.front().key) != nullptr)
    return Change{change.vhost};
  change.expect.emplace_back(change.put.front().key, 0);
  // The messages of a restore fill the memory for a while, which must not stop it half-way.
  if (auto room = check_budget(broker.catalogue(), change, budgets_of(broker)); !room)
    return room.error();
  return change;
}

}  // namespace warren::broker::mqtt_state
