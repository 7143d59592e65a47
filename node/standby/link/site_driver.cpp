#include "node/standby/link/site_driver.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "node/standby/link/responder.h"

namespace warren::standby {
namespace {

using metadata::SiteDef;
using metadata::SiteRole;

constexpr Millis kRedialMs = 300;
constexpr Millis kHeadStartMs = 300;
constexpr Millis kBriefConnectionMs = 30'000;
constexpr Millis kLeaderSilenceMs = 5000;
constexpr Millis kRecordEveryMs = 60'000;
constexpr Millis kUnsureMaxMs = 10'000;

}  // namespace

// ---- the connection -----------------------------------------------------------------------------

bool SiteDriver::tick(bool leads) {
  notice_change();
  if (std::exchange(leads_, leads) != leads) {
    disconnect();
    watches_.clear();
  }
  const bool dials = leads && (site().role == SiteRole::standby ||
                               (site().role == SiteRole::primary && site().fencing));
  if (dials && !committing_) keep_connected();
  if (leads && site().role == SiteRole::primary) watch_standbys();
  if (follower_) follower_->tick();
  if (leads && site().role == SiteRole::standby) {
    record_progress();
    fitness_.tick();
  }
  if (leads && site().role == SiteRole::handing_over &&
      env_.steady_ms() - revision_seen_at_ >= Switchover::kPrimaryWaitsMs) {
    revision_seen_at_ = env_.steady_ms();
    end_hand_over(env_, "the standby has not completed it in time");
  }
  if (promotion_) advance_promotion();
  swap_ ? advance_swap() : switchover_.reset();
  return (dials && site().passive()) || promotion_ || swap_;
}

void SiteDriver::notice_change() {
  if (revision_ == site().revision) return;
  revision_ = site().revision;
  revision_seen_at_ = env_.steady_ms();
  disconnect();
  watches_.clear();
  errors_.clear();
  avoided_address_.clear();
  connected_at_ = 0;
  complete_until_ms_ = current_until_ms_ = site().complete_until_ms;
  equal_until_ms_ = 0;
  leaders_progress_.clear();
  fitness_.forget_primary();
}

void SiteDriver::disconnect() {
  if (switchover_ && swap_) {
    swap_->paused_at = switchover_->paused_at();
    if (switchover_->may_have_happened() && swap_->unsure_since == 0)
      swap_->unsure_since = env_.steady_ms();
    else if (swap_->paused_at != 0 && swap_->unsure_since == 0)
      end_swap(make_error(Errc::unavailable, "the link to the primary was interrupted"));
  }
  switchover_.reset();
  follower_.reset();
  connection_.reset();
  search_.reset();
}

void SiteDriver::keep_connected() {
  if (connection_ && connection_->failure() != nullptr) {
    note_failure(connection_->address(), *connection_->failure());
    const bool was_brief = env_.steady_ms() - connected_at_ < kBriefConnectionMs;
    avoided_address_ = was_brief ? connection_->address() : "";
    disconnect();
  }
  if (!connection_ && env_.steady_ms() - connected_at_ >= kRedialMs) search();
  if (follower_ && follower_->answered_until() != kNever) errors_.clear();
}

void SiteDriver::search() {
  const bool follows = site().role == SiteRole::standby;
  if (!search_)
    search_ = std::make_unique<PeerSearch>(
        env_, site().peer_id,
        PeerSearch::Options{follows ? kHeadStartMs : 0, kRedialMs,
                            std::bind_front(&SiteDriver::note_failure, this)});
  std::vector<std::string> addresses = addresses_of(env_.catalogue(), site().peer_id);
  std::erase_if(errors_,
                [&](const auto& error) { return std::ranges::count(addresses, error.first) == 0; });
  if (const auto avoided = std::ranges::find(addresses, avoided_address_);
      avoided != addresses.end())
    std::rotate(addresses.begin(), avoided + 1, addresses.end());
  connection_ = search_->tick(addresses);
  if (!connection_) return;
  search_.reset();
  connected_at_ = env_.steady_ms();
  follows ? greeted_as_standby(*connection_->hello()) : fence();
}

void SiteDriver::note_failure(const std::string& address, const Error& why) {
  if (std::exchange(errors_[address], why.text) != why.text)
    env_.log().warning(LogArea::cluster, "standby: no link to '{}' at {}", site().peer_name,
                       why.text);
}

void SiteDriver::watch_standbys() {
  const std::vector<KnownStandby> known = known_standbys(env_.catalogue());
  std::erase_if(watches_, [&known](const auto& watch) {
    return std::ranges::count(known, watch.first, &KnownStandby::id) == 0;
  });
  for (const KnownStandby& standby : known)
    watches_.try_emplace(standby.id, env_, standby.id).first->second.tick();
}

void SiteDriver::greeted_as_standby(const Hello& other) {
  if (has_handed_over(env_.catalogue().cluster(), other)) {
    SiteDef next = promoted(site(), false);
    next.epoch = other.epoch;
    return commit(std::move(next));
  }
  if (auto allowed = may_copy(env_.catalogue().cluster(), other); !allowed)
    return connection_->fail(allowed.error());
  if (other.epoch != site().epoch) return commit(following(site(), other));
  env_.log().info(LogArea::cluster, "standby: following '{}' at {}", other.name,
                  connection_->address());
  const auto report = [this] {
    json::object lag;
    if (follower_->knows_lag()) lag["lag_messages"] = follower_->queues().figures().lag_messages;
    if (complete_until_ms_ != 0)
      lag["lag_ms"] = std::max<Millis>(0, env_.wall_ms() - current_until_ms_);
    return lag;
  };
  follower_ = std::make_unique<Follower>(
      env_, connection_->conversation(),
      Follower::Hooks{[this](const Error& why) { connection_->fail(why); },
                      [this] { become_incomplete(); }, report,
                      [this](const json::object& profile) { fitness_.take_primary(profile); }});
}

void SiteDriver::fence() {
  Body request;
  request.fields["addresses"] = to_json_array(env_.own_addresses());
  connection_->conversation().ask("fence", std::move(request), [this](const Result<Body>& answer) {
    if (!answer) return connection_->fail(answer.error());
    if (revision_ != site().revision) return;
    env_.log().warning(LogArea::cluster, "standby: the former primary '{}' serves no clients",
                       site().peer_name);
    SiteDef next = site();
    next.fencing = false;
    commit(std::move(next));
  });
}

/// If the change fails, the next connection finds its reason again.
void SiteDriver::commit(SiteDef next, Done done) {
  committing_ = true;
  change_site(env_, std::move(next), [this, done = std::move(done)](const Result<void>& result) {
    committing_ = false;
    if (!result && connection_) connection_->fail(result.error());
    if (done) done(result);
  });
}

// ---- progress -----------------------------------------------------------------------------------

void SiteDriver::record_progress() {
  const Millis now = env_.steady_ms();
  if (follower_ && !committing_) {
    const auto raise = [&](std::int64_t& wall, Millis steady) {
      if (steady != kNever) wall = std::max(wall, env_.wall_ms() - (now - steady));
    };
    const QueuePuller& queues = follower_->queues();
    raise(complete_until_ms_, queues.complete_until());
    raise(current_until_ms_, queues.current_until());
    raise(equal_until_ms_, std::min(queues.equal_until(), queues.complete_until()));
  }
  const std::int64_t stored = site().complete_until_ms;
  const bool due = stored == 0 || !follower_ || complete_until_ms_ - stored >= kRecordEveryMs;
  if (!due || complete_until_ms_ <= stored || now < record_at_ || committing_) return;
  constexpr Millis kRecordGapMs = 1000;
  record_at_ = now + kRecordGapMs;
  SiteDef same = site();
  same.complete_until_ms = complete_until_ms_;
  env_.propose({site_command(std::move(same))}, [](const auto&) {});
}

void SiteDriver::become_incomplete() {
  if (std::exchange(complete_until_ms_, 0) == 0 || committing_) return;
  equal_until_ms_ = 0;
  SiteDef next = site();
  next.complete_until_ms = 0;
  commit(std::move(next));
}

json::object SiteDriver::progress() const {
  const bool current = revision_ == site().revision;
  if (!leads_ && current && !leaders_progress_.empty() &&
      env_.steady_ms() - leader_heard_at_ < kLeaderSilenceMs)
    return leaders_progress_;
  const auto figures =
      follower_ && current ? follower_->queues().figures() : QueuePuller::Figures();
  const std::int64_t complete = current ? complete_until_ms_ : site().complete_until_ms;
  const bool linked = current && follower_ && follower_->answered_until() != kNever;
  std::string error = linked ? follower_->problem() : "";
  for (const auto& [address, text] : errors_)
    if (current && !linked) error += (error.empty() ? "" : "; ") + text;
  const auto if_known = [is_known = linked && follower_->knows_lag()](std::uint64_t figure) {
    return is_known ? json::value(figure) : json::value();
  };
  return {{"revision", site().revision},
          {"link", !linked         ? "connecting"
                   : complete == 0 ? "copying"
                                   : "following"},
          {"error", error},
          {"complete_until_ms", complete},
          {"current_until_ms", current && complete != 0 ? current_until_ms_ : complete},
          {"equal_until_ms", current ? equal_until_ms_ : 0},
          {"lag_messages", if_known(figures.lag_messages)},
          {"queues", linked ? figures.queues : env_.catalogue().queue_count()},
          {"queues_behind", if_known(figures.queues_behind)},
          {"copied_messages", figures.copied_messages},
          {"copied_bytes", figures.copied_bytes}};
}

json::object SiteDriver::fitness() const {
  const json::object now = progress();
  if (const json::value* of_leader = now.if_contains("fitness");
      of_leader && of_leader->is_object())
    return of_leader->get_object();
  const json::value* lag = now.if_contains("lag_messages");
  return fitness_.report(number_in(now, "complete_until_ms") != 0,
                         lag != nullptr && lag->is_number());
}

void SiteDriver::take_progress(const json::object& progress) {
  notice_change();
  if (leads_ || number_in(progress, "revision") != site().revision) return;
  leaders_progress_ = progress;
  leader_heard_at_ = env_.steady_ms();
  complete_until_ms_ = integer_in(progress, "complete_until_ms");
  current_until_ms_ = integer_in(progress, "current_until_ms");
}

// ---- the operator's commands --------------------------------------------------------------------

Result<void> SiteDriver::check_idle_standby(const char* command) const {
  if (site().role == SiteRole::primary)
    return make_error(Errc::conflict, fmt::format("this cluster is a primary; run 'standby {}' on "
                                                  "a node of the standby",
                                                  command));
  if (site().role != SiteRole::standby)
    return make_error(Errc::conflict, metadata::site_refusal(site()));
  if (promotion_ || swap_)
    return make_error(Errc::conflict, "a promotion or a switchover is under way");
  return {};
}

void SiteDriver::promote(bool force, Answer answer) {
  notice_change();
  if (site().role == SiteRole::fenced && force) return promote_now(std::move(answer));
  if (site().role == SiteRole::fenced)
    return answer(make_error(
        Errc::conflict,
        metadata::site_refusal(site()) + ". If that cluster is lost for good, add --force"));
  if (auto may = check_idle_standby("promote"); !may) return answer(may.error());
  if (force) return promote_now(std::move(answer));
  promotion_ = Promotion{std::make_unique<PromotionCheck>(env_), std::move(answer)};
}

void SiteDriver::advance_promotion() {
  const auto refuse = [this](Errc code, std::string text) {
    std::exchange(promotion_, std::nullopt)->answer(make_error(code, std::move(text)));
  };
  if (!promotion_ || committing_) return;
  if (!leads_ || site().role != SiteRole::standby)
    return refuse(Errc::unavailable, "the cluster's leader or role has changed; try again");
  const auto is_lost = promotion_->check->tick(follower_ ? follower_->answered_until() : kNever);
  if (!is_lost) return refuse(is_lost.error().code, is_lost.error().text);
  if (!*is_lost) return;
  if (complete_until_ms_ == 0)
    return refuse(Errc::conflict,
                  "this standby has no complete copy of its primary; add --force to go on with "
                  "what it has");
  promote_now(std::exchange(promotion_, std::nullopt)->answer);
}

void SiteDriver::promote_now(Answer answer) {
  SiteDef next = promoted(site(), true);
  next.complete_until_ms = complete_until_ms_;
  const json::object outcome{{"primary", next.peer_name},
                             {"complete_until_ms", next.complete_until_ms},
                             {"warnings", fitness_.warnings()}};
  commit(std::move(next), [outcome, answer = std::move(answer)](const Result<void>& result) {
    result ? answer(outcome) : answer(result.error());
  });
}

void SiteDriver::detach(Answer answer) {
  notice_change();
  if (auto may = check_idle_standby("detach"); !may) return answer(may.error());
  const json::object outcome{{"primary", site().peer_name},
                             {"complete_until_ms", complete_until_ms_}};
  // The primary's nodes need not wait for this cluster when they start. If the commit fails, the
  // next connection records this cluster again.
  if (follower_) connection_->conversation().ask("detach", {}, [](const Result<Body>&) {});
  commit(detached(site()), [outcome, answer = std::move(answer)](const Result<void>& result) {
    result ? answer(outcome) : answer(result.error());
  });
}

void SiteDriver::switchover(Switchover::Options options, Answer answer) {
  notice_change();
  if (auto may = check_idle_standby("switchover"); !may) return answer(may.error());
  auto addresses = normal_addresses(std::move(options.addresses));
  if (!addresses) return answer(addresses.error());
  options.given = !addresses->empty();
  options.addresses = options.given ? std::move(*addresses) : env_.own_addresses();
  switchover_.reset();
  swap_ = Swap{std::move(options), std::move(answer), fitness_.warnings()};
}

void SiteDriver::advance_swap() {
  if (!swap_ || committing_) return;
  Swap& swap = *swap_;
  const Millis now = env_.steady_ms();
  if (site().role == SiteRole::primary) return end_swap({});
  if (swap.unsure_since != 0) {
    if (now - swap.unsure_since < kUnsureMaxMs) return;
    return end_swap(
        make_error(Errc::timeout, "the primary has not confirmed that it stepped down"));
  }
  if (!leads_) return end_swap(make_error(Errc::unavailable, "the cluster's leader has changed"));
  if (!follower_) {
    const bool have_all_failed =
        errors_.size() >= addresses_of(env_.catalogue(), site().peer_id).size();
    if (!have_all_failed && now < swap.options.catch_up_until) return;
    return end_swap(make_error(
        Errc::unavailable, "a switchover needs both clusters, and the primary does not answer (" +
                               text_in(progress(), "error") +
                               "); if it is lost, use 'standby promote'"));
  }
  if (!switchover_)
    switchover_ = std::make_unique<Switchover>(env_, connection_->conversation(), *follower_,
                                               swap.options, [this](const Result<void>& result) {
                                                 if (!result && !switchover_->may_have_happened())
                                                   return end_swap(result);
                                                 if (swap_) swap_->unsure_since = env_.steady_ms();
                                                 if (!result)
                                                   return connection_->fail(result.error());
                                                 commit(promoted(site(), false));
                                               });
  switchover_->tick();
}

void SiteDriver::end_swap(const Result<void>& result) {
  const std::optional<Swap> swap = std::exchange(swap_, std::nullopt);
  if (!swap) return;
  if (result)
    return swap->answer(json::object{{"primary", site().peer_name},
                                     {"pause_ms", env_.steady_ms() - swap->paused_at},
                                     {"warnings", swap->warnings}});
  const char* const outcome =
      swap->unsure_since == 0
          ? ". The roles have not changed"
          : ". If it has, this cluster becomes the primary when the link is back; see 'standby "
            "status' on both";
  swap->answer(make_error(result.error().code, result.error().text + outcome));
}

}  // namespace warren::standby
