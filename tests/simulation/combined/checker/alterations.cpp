// An alteration acts whole or not at all, and no version of an application is locked out.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

bool is_whole_version(const History& history, const Sighting& seen) {
  if (seen.revision == 0) return seen.version == 0;
  const auto asks_for_it = [&seen](const Alteration& alteration) {
    return alteration.queue == seen.queue && alteration.version == seen.version &&
           alteration.sent_at <= seen.span.begin;
  };
  const auto contradicts = [&seen](const auto& other) {
    return other.queue == seen.queue && other.revision == seen.revision &&
           other.version != seen.version;
  };
  return std::ranges::any_of(history.alterations, asks_for_it) &&
         std::ranges::none_of(history.alterations, contradicts) &&
         std::ranges::none_of(history.sightings, contradicts);
}

/// Whether a node still had this definition at the end of the run, although there was a later one.
bool stays_outdated(const History& history, const Sighting& seen) {
  const auto outlasts = [&seen](const Sighting& other) { return other.span.end > seen.span.end; };
  const auto is_later = [&seen](const auto& other) {
    return other.queue == seen.queue && other.revision > seen.revision;
  };
  return std::ranges::none_of(history.sightings, outlasts) &&
         (std::ranges::any_of(history.alterations, is_later) ||
          std::ranges::any_of(history.sightings, is_later));
}

/// The time after which the alteration can no longer take effect.
Micros last_chance_of(const Evidence& evidence, const Alteration& alteration) {
  return std::min(alteration.succeeded_at, evidence.in_flight(alteration.sent_at).end);
}

/// Whether the declared version may have been ended, and no later alteration has brought it back.
bool may_have_ended(const Evidence& evidence, const Declaration& declaration) {
  const auto& alterations = evidence.history.alterations;
  return std::ranges::any_of(alterations, [&](const Alteration& end) {
    const auto brings_it_back = [&](const Alteration& later) {
      return later.queue == end.queue && later.version == declaration.version &&
             later.sent_at >= last_chance_of(evidence, end) &&
             later.succeeded_at <= declaration.span.begin;
    };
    return end.ends_former && end.queue == declaration.queue &&
           end.version != declaration.version && end.sent_at <= declaration.span.end &&
           std::ranges::none_of(alterations, brings_it_back);
  });
}

/// Whether the end of the declared version was answered before, and nothing can have undone that.
bool has_surely_ended(const Evidence& evidence, const Declaration& declaration) {
  const auto& alterations = evidence.history.alterations;
  return evidence.is_calm(declaration.span) &&
         std::ranges::any_of(alterations, [&](const Alteration& end) {
           const auto may_bring_it_back = [&](const Alteration& other) {
             return other.queue == end.queue && other.version == declaration.version &&
                    other.sent_at <= declaration.span.end &&
                    last_chance_of(evidence, other) >= end.sent_at;
           };
           return end.ends_former && end.queue == declaration.queue &&
                  end.succeeded_at <= declaration.span.begin &&
                  std::ranges::none_of(alterations, may_bring_it_back);
         });
}

/// A fault may make a queue unavailable, but it never makes the arguments wrong.
bool has_failed(const Evidence& evidence, const Declaration& declaration) {
  const Span wait{declaration.span.begin,
                  std::min(declaration.span.end,
                           evidence.history.connections[declaration.connection].open.end)};
  if (declaration.refusal.starts_with("PRECONDITION_FAILED"))
    return !may_have_ended(evidence, declaration);
  return (!declaration.refusal.empty() && evidence.is_calm(wait)) ||
         evidence.longest_calm(wait) > kRecovery;
}

}  // namespace

void check_alterations(const Evidence& evidence, Verdict& verdict) {
  const History& history = evidence.history;
  for (const Sighting& seen : history.sightings) {
    const std::string text =
        fmt::format("{} had revision {} from {} to {}", history.queues[seen.queue].name,
                    seen.revision, time_text(seen.span.begin), time_text(seen.span.end));
    if (!is_whole_version(history, seen)) verdict.violations.emplace("alteration-is-whole", text);
    if (stays_outdated(history, seen)) verdict.violations.emplace("alteration-is-kept", text);
  }
  for (const Declaration& declaration : history.declarations) {
    const std::string text = fmt::format(
        "c{} declared version {} of {} at {}", declaration.connection, declaration.version,
        history.queues[declaration.queue].name, time_text(declaration.span.begin));
    if (has_failed(evidence, declaration))
      verdict.violations.emplace(
          "declaration-succeeds",
          text + ": " + (declaration.refusal.empty() ? "no answer in time" : declaration.refusal));
    if (declaration.span.end != kNever && declaration.refusal.empty() &&
        has_surely_ended(evidence, declaration))
      verdict.violations.emplace("ended-arguments-fail", text);
  }
}

}  // namespace warren::simulation::combined
