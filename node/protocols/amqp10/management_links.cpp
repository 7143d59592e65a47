#include "node/protocols/amqp10/management_links.h"

#include <utility>

#include "node/protocols/amqp10/faults.h"
#include "node/protocols/amqp10/source_checks.h"

namespace warren::amqp10 {
namespace {

constexpr std::uint32_t kManagementCredit = 8;
/// The map {paired: true}.
constexpr std::string_view kPairedProperties = "\xc1\x0a\x02\xa3\x06paired\x41";

ManagementResponseLink* response_link_of(const Session& session, std::string_view name) {
  for (const auto& [handle, link] : session.links())
    if (link->attached() && link->request().name == name)
      if (auto* found = dynamic_cast<ManagementResponseLink*>(link.get())) return found;
  return nullptr;
}

}  // namespace

ManagementRequestLink::ManagementRequestLink(Session& session, std::string_view attach_body)
    : IncomingLink(session, attach_body),
      management_(session.caller(), [&connection = session.connection()](
                                        std::string_view token, broker::ClientSession::Done done) {
        connection.renew_secret(token, std::move(done));
      }) {}

void ManagementRequestLink::open() {
  accept_messages(kManagementCredit, Management::kRequestBytesMax, value_of(kPairedProperties));
}

void ManagementRequestLink::on_message(std::string_view payload,
                                       std::optional<std::uint32_t> delivery_id) {
  if (session().connection().has_given_up()) return;
  if (response_link_of(session(), request().name) == nullptr)
    return session().fail({condition::kPreconditionFailed,
                           "a management request needs a receiving link of the same name"});
  if (delivery_id) session().outcomes().tell(*delivery_id, 1, Outcome::accepted);
  session().writer().flush();
  session().hold();
  management_.request(payload,
                      [this](Result<std::string> response) { on_response(std::move(response)); });
}

void ManagementRequestLink::on_response(Result<std::string> response) {
  session().go_on();
  if (!response && response.error().code == Errc::unauthenticated)
    return session().connection().fail(fault_of(response.error()));
  if (!response) return fail(response.error());
  if (auto* link = response_link_of(session(), request().name)) link->respond(std::move(*response));
}

void ManagementResponseLink::open() {
  if (const auto fault = check_queue_source(terminus())) return fail(*fault);
  Attach answer;
  answer.properties = value_of(kPairedProperties);
  terminus().filter = {};
  accept(answer);
}

void ManagementResponseLink::respond(std::string response) {
  if (waiting_.size() + session().deliveries().backlog() >= Management::kWaitingMax * 8)
    return session().fail(
        {condition::kResourceLimit, "too many management responses wait for the client's credit"});
  waiting_.push_back(std::move(response));
  on_credit();
}

void ManagementResponseLink::on_credit() {
  for (; !waiting_.empty() && credit() != 0; waiting_.pop_front())
    if (use_credit(waiting_.front().size()))
      session().deliveries().send_unheld(handle(), {waiting_.front()});
  answer_flow(true, waiting_.size());
}

}  // namespace warren::amqp10
