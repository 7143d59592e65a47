#include "node/broker/alteration/redeclarations.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "base/table_json.h"
#include "base/text.h"
#include "cluster/metadata/equivalence.h"
#include "node/broker/alteration/alter_queue.h"
#include "node/broker/broker.h"
#include "node/broker/definitions/json_values.h"
#include "node/broker/policies/queue_arguments.h"

namespace warren::broker {

namespace {

constexpr Millis kRedeclarationPeriodMs = 60'000;
constexpr std::size_t kRefusalTextMax = 1'000;

std::string alteration_command(const metadata::QueueDef& queue, const Alteration& request) {
  std::vector<std::string> options;
  for (const auto& entry : table_to_json(request.set)) {
    const std::string name(entry.key());
    const std::string_view text = text_argument(request.set, name).value_or("");
    const bool is_bare = !text.empty() && !parse_json(text);
    const std::string value = is_bare ? std::string(text) : boost::json::serialize(entry.value());
    if (name == "x-queue-type")
      options.insert(options.end(), {"--type", value});
    else
      options.insert(options.end(), {"--set", fmt::format("{}={}", name, value)});
  }
  for (const std::string& name : request.remove) options.insert(options.end(), {"--remove", name});
  return printed_command("rabbitmqctl alter_queue", {"-p", queue.vhost}, {queue.name}, options);
}

void advise_on_refusal(const Broker& broker, const metadata::QueueDef& queue,
                       const metadata::QueueDef& requested, RefusedDeclaration& refusal) {
  if (queue.outlasts_clients() != requested.outlasts_clients() ||
      queue.auto_delete != requested.auto_delete) {
    refusal.advice =
        "The properties durable and auto-delete cannot be altered. Correct the "
        "application, or declare a new queue.";
    return;
  }
  Alteration request = alteration_towards(queue, requested);
  AlterationPlan plan = plan_alteration(broker, queue, request);
  if (!plan.dispensable.empty()) {
    for (const std::string& name : plan.dispensable) request.set.erase(name);
    plan = plan_alteration(broker, queue, request);
  }
  if (plan.verdict == AlterationPlan::Verdict::refused) {
    refusal.advice = fmt::format("The command alter_queue cannot resolve this. {} {}",
                                 plan.reason.substr(0, kRefusalTextMax), plan.other_way);
    return;
  }
  std::string command = alteration_command(queue, request);
  if (command.size() > kRefusalTextMax) command = "rabbitmqctl help alter_queue";
  refusal.advice = fmt::format(
      "{}If the declaration is right, run: {}",
      plan.risks.empty() ? ""
                         : fmt::format("Altering the queue could {}, and therefore needs --force. ",
                                       risk_kinds_text(kinds_of_risks(plan.risks))),
      command);
  refusal.command = std::move(command);
}

}  // namespace

void Redeclarations::note_accepted(Broker& broker, const metadata::QueueDef& queue,
                                   const metadata::QueueDef& requested) {
  if (queue.former.empty()) return;
  // Only the catalogue has the current times of use.
  const metadata::QueueDef* listed = broker.catalogue().find_queue(queue.uid);
  const auto* former = listed == nullptr ? nullptr : find_used_former(*listed, requested);
  if (former != nullptr) note_use(broker, queue.uid, *former);
}

void Redeclarations::note_use(Broker& broker, metadata::QueueUid queue,
                              const metadata::FormerArguments& former) {
  constexpr std::size_t kProposedMax = 4'096;
  const Millis now = broker.wall_ms();
  if (former.last_used_ms != 0 && now - former.last_used_ms < kRedeclarationPeriodMs) return;
  const std::pair key(queue, former.replaced_ms);
  if (proposed_uses_->size() >= kProposedMax || !proposed_uses_->insert(key).second) return;
  broker.apply(metadata::NoteFormerUse{key.first, key.second, now},
               [proposed = proposed_uses_, key](const Result<void>&) { proposed->erase(key); });
}

void Redeclarations::note_refused(Broker& broker, const metadata::QueueDef& queue,
                                  const metadata::QueueDef& requested, const std::string& text) {
  constexpr std::size_t kQueuesMax = 100;
  RefusedDeclaration refusal{
      queue.uid, queue.revision,    broker.wall_ms(), text.substr(0, kRefusalTextMax), {},
      {},        broker.steady_ms()};
  if (const auto known = std::ranges::find(refused_, queue.uid, &RefusedDeclaration::uid);
      known != refused_.end()) {
    known->at_ms = refusal.at_ms;
    if (known->revision == queue.revision && known->text == refusal.text &&
        refusal.logged_ms - known->logged_ms < kRedeclarationPeriodMs)
      return;
    refused_.erase(known);
  }
  advise_on_refusal(broker, queue, requested, refusal);
  if (log_limiter_.admits(refusal.logged_ms))
    broker.log().info(LogArea::queue, "a declaration differs from queue '{}' in vhost '{}'. {}",
                      printable(queue.name), printable(queue.vhost), printable(refusal.advice));
  if (refused_.size() >= kQueuesMax) refused_.pop_front();
  refused_.push_back(std::move(refusal));
}

const RefusedDeclaration* Redeclarations::find_refused(const metadata::QueueDef& queue) const {
  const auto found = std::ranges::find(refused_, queue.uid, &RefusedDeclaration::uid);
  return found == refused_.end() || found->revision != queue.revision ? nullptr : &*found;
}

}  // namespace warren::broker
