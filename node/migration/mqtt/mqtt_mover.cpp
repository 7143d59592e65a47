#include "node/migration/mqtt/mqtt_mover.h"

#include <fmt/format.h>

#include <utility>

#include "node/protocols/mqtt/state/entries.h"

namespace warren::migration {

MqttMover::MqttMover(Context& context) : context_(context) {
  context_.on_topic = [this](const std::string& vhost, std::string_view key) {
    if (RetainedSync* retained = retained_of(vhost)) retained->note_topic(topic_on_old(key));
  };
}

MqttMover::~MqttMover() { context_.on_topic = nullptr; }

RetainedSync* MqttMover::retained_of(const std::string& vhost) {
  if (context_.old.offers("mqtt") && (retained_.size() < kVhostsMax || retained_.contains(vhost)))
    return &retained_.try_emplace(vhost, context_, vhost, topic_room_).first->second;
  if (context_.old.offers("mqtt")) skipped_vhosts_.insert(vhost);
  return nullptr;
}

void MqttMover::tick() {
  if ((!old_ || old_->estate != context_.estate) && !std::exchange(is_reading_, true))
    compute(
        context_.env,
        [estate = context_.estate,
         listed = text_in(context_.record.options, kRetainedTopicsOption)] {
          return std::make_shared<const OldMqtt>(read_old_mqtt(estate, listed));
        },
        lifetime_.guard([this](std::shared_ptr<const OldMqtt> old) { follow(std::move(old)); }));
  if (!old_) return;
  // The listener may have missed a message, so each phase begins by reading all topics.
  if (std::exchange(phase_, context_.record.phase) != context_.record.phase) retry();
  if (context_.record.phase != Phase::rehearsing) sessions_.tick(old_);
  std::erase_if(retained_, [this](const auto& one) {
    return !context_.old.offers("mqtt") || !context_.estate->vhosts.contains(one.first);
  });
  for (auto& [vhost, retained] : retained_)
    if (old_->vhosts.contains(vhost)) retained.tick(*old_);
}

void MqttMover::follow(std::shared_ptr<const OldMqtt> old) {
  is_reading_ = false;
  release_in_background(context_.env, std::exchange(old_, std::move(old)));
  for (const std::string& vhost : old_->estate->vhosts) {
    const auto* state = broker::mqtt_state::state_of(context_.env.catalogue(), vhost);
    if (state == nullptr || (!old_->used_vhosts.contains(vhost) && state->begin() == state->end()))
      continue;
    if (retained_of(vhost) == nullptr && context_.record.phase == Phase::returning &&
        state->count(metadata::kRetainedEntry) != 0)
      skipped_vhosts_.insert(vhost);
  }
}

void MqttMover::retry() {
  for (auto& [vhost, retained] : retained_) retained.distrust();
}

void MqttMover::report(Report& report) const {
  if (!old_) ++report.unchecked;
  if (context_.record.phase != Phase::rehearsing) sessions_.report(report);
  for (const auto& [vhost, retained] : retained_) retained.report(report);
  for (const std::string& vhost : skipped_vhosts_)
    for (Sentences* list : {&report.warnings, &report.left_behind})
      list->add(fmt::format("the retained messages of vhost '{}' do not move, because {}", vhost,
                            context_.old.offers("mqtt")
                                ? fmt::format("more than {} virtual hosts use MQTT", kVhostsMax)
                                : "the old broker has no MQTT listener"));
}

}  // namespace warren::migration
