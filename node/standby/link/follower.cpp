#include "node/standby/link/follower.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "node/standby/link/fitness_watch.h"
#include "node/standby/link/peer_records.h"

namespace warren::standby {

Follower::Follower(SiteEnv& env, Conversation& primary, Hooks hooks)
    : env_(env),
      primary_(primary),
      hooks_(std::move(hooks)),
      puller_(env, primary,
              [this](metadata::QueueUid copy, const std::string& why) {
                env_.log().warning(LogArea::cluster,
                                   "standby: {}; it is copied anew, and messages that only this "
                                   "standby has are deleted",
                                   why);
                hooks_.incomplete();
                definitions_.copy_anew(copy);
              }),
      definitions_(env, env.catalogue().cluster().site,
                   {[this](metadata::QueueUid original, const metadata::QueueDef& copy) {
                      puller_.follow(original, copy);
                    },
                    [this](metadata::QueueUid original) { puller_.forget(original); }}) {}

void Follower::tick() {
  const Millis now = env_.steady_ms();
  if (!definitions_poll_.open && now >= definitions_poll_.next) {
    definitions_poll_.open = true;
    fetch_definitions(now, 0);
  }
  if (!changes_poll_.open && now >= changes_poll_.next) fetch_changes();
  if (!profile_poll_.open && now >= profile_poll_.next) fetch_profile();
  puller_.pump();
}

void Follower::fetch_definitions(Millis began, Millis took) {
  Body request;
  request.fields["addresses"] = to_json_array(env_.own_addresses());
  primary_.ask("definitions", std::move(request),
               [this, alive = std::weak_ptr(alive_), began, took](const Result<Body>& page) {
                 if (alive.expired()) return;
                 if (!page) return hooks_.failed(page.error());
                 if (auto taken = definitions_.take(page->bytes); !taken)
                   return hooks_.failed(taken.error());
                 level_ = metadata::parse_compat_level(text_in(page->fields, "level"));
                 members_ = addresses_in(page->fields);
                 const Millis sum = took + integer_in(page->fields, "took_ms");
                 flag_in(page->fields, "more") ? fetch_definitions(began, sum)
                                               : apply_definitions(began, sum);
               });
}

void Follower::apply_definitions(Millis began, Millis took) {
  // A large catalogue that keeps changing takes at most a quarter of the primary's node.
  constexpr Millis kPaceFactor = 4, kPauseMax = 5000, kRetryMs = 1000;
  const Millis pause = std::clamp(kPaceFactor * std::min(took, kPauseMax), kPollMs, kPauseMax);
  const auto applied = [this, began, pause](const Result<void>& result) {
    definitions_poll_ = {false, result ? began + pause : env_.steady_ms() + kRetryMs};
    definitions_problem_ = result ? "" : "a definition cannot be copied: " + result.error().text;
    if (result) puller_.defined_until(began);
    lacks_places_ = !result || definitions_.holds_places();
    puller_.pump();
  };
  const bool has_new_level = level_ && level_ != taken_level_;
  Commands records = members_ == recorded_members_
                         ? Commands()
                         : record_members_of_primary(env_.catalogue(), members_);
  if (has_new_level)
    std::ranges::move(take_level(env_.catalogue(), *level_), std::back_inserter(records));
  commit_all(env_, std::move(records),
             [this, alive = std::weak_ptr(alive_), applied](const Result<void>& result) {
               if (alive.expired()) return;
               if (!result) return applied(result);
               taken_level_ = level_;
               recorded_members_ = members_;
               definitions_.release_places(puller_.complete_until());
               definitions_.in_step() ? applied({}) : definitions_.apply(applied);
             });
}

/// An error does not end the link.
void Follower::fetch_profile() {
  profile_poll_.open = true;
  primary_.ask("profile", {}, [this, alive = std::weak_ptr(alive_)](const Result<Body>& profile) {
    if (alive.expired()) return;
    profile_poll_ = {false, env_.steady_ms() + FitnessWatch::kRefreshMs};
    if (profile) hooks_.profile(profile->fields);
  });
}

void Follower::fetch_changes() {
  const Millis began = env_.steady_ms();
  changes_poll_ = {true, began + kPollMs};
  Body request{hooks_.report()};
  request.fields["since"] = since_;
  primary_.ask("changes", std::move(request),
               [this, alive = std::weak_ptr(alive_), began](const Result<Body>& answer) {
                 if (alive.expired()) return;
                 if (!answer) return hooks_.failed(answer.error());
                 std::vector<QueueChange> changes;
                 ByteReader in(answer->bytes);
                 while (!in.at_end()) changes.push_back({in.u64(), in.u64(), in.u64(), in.u64()});
                 const json::value* since = answer->fields.if_contains("since");
                 if (!in.ok() || since == nullptr)
                   return hooks_.failed(make_error(Errc::corruption, "a malformed list of queues"));
                 since_ = *since;
                 changes_poll_.open = false;
                 answered_until_ = began;
                 changes_problem_ = text_in(answer->fields, "incomplete");
                 puller_.changed(changes, began, changes_problem_.empty());
                 tick();
               });
}

std::string Follower::problem() const {
  if (!definitions_problem_.empty()) return definitions_problem_;
  return changes_problem_.empty() ? puller_.figures().problem : changes_problem_;
}

}  // namespace warren::standby
