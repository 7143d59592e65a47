#include "node/broker/alteration/consumer_habits.h"

#include <algorithm>
#include <string>

#include "base/crc32c.h"
#include "cluster/metadata/argument_table.h"
#include "cluster/metadata/equivalence.h"
#include "node/broker/policies/queue_arguments.h"

namespace warren::broker {

namespace {

constexpr std::string_view kDeclaredType = "x-queue-type";

/// Covers the arguments that a declaration must repeat, apart from the type. Their order and the
/// widths of their numbers do not matter. Nodes send each other the result, so it must not change.
std::uint32_t digest_of_arguments(metadata::QueueType type, const FieldTable& arguments) {
  std::uint32_t digest = 0;
  for (const auto& [name, value] : arguments)
    if (const auto* row = metadata::find_queue_argument(name);
        row != nullptr && includes(row->compared.types, type) && name != kDeclaredType)
      digest += crc32c(0, name + '=' + metadata::print_argument(value)) * (crc32c(0, name) | 1U);
  return digest;
}

const FieldTable* find_declared_arguments(const metadata::QueueDef& queue, std::uint32_t digest) {
  if (digest_of_arguments(queue.type, queue.arguments) == digest) return &queue.arguments;
  for (const metadata::FormerArguments& former : queue.former)
    if (digest_of_arguments(former.type, former.arguments) == digest) return &former.arguments;
  return nullptr;
}

std::optional<metadata::QueueDef> repeated_declaration(const metadata::QueueDef& queue,
                                                       const AcceptedDeclaration& declaration,
                                                       const DeclarationRules& rules) {
  const FieldTable* arguments = find_declared_arguments(queue, declaration.arguments);
  const metadata::Vhost* vhost = rules.catalogue.find_vhost(queue.vhost);
  if (arguments == nullptr || vhost == nullptr) return std::nullopt;
  metadata::QueueDef repeated;
  repeated.durable = queue.durable;
  repeated.auto_delete = queue.auto_delete;
  repeated.arguments = *arguments;
  repeated.arguments.erase(kDeclaredType);
  if (declaration.type)
    repeated.arguments.set(std::string(kDeclaredType),
                           FieldValue(std::string(metadata::queue_type_name(*declaration.type))));
  const auto type =
      queue_type_of(repeated, vhost->def.default_queue_type, rules.default_queue_type);
  if (!type) return std::nullopt;
  repeated.type = *type;
  return repeated;
}

}  // namespace

AcceptedDeclaration accepted_declaration(const metadata::QueueDef& queue,
                                         const metadata::QueueDef& requested) {
  const auto* former =
      queue.former.empty() ? nullptr : metadata::find_used_former(queue, requested);
  return {
      former == nullptr ? digest_of_arguments(queue.type, queue.arguments)
                        : digest_of_arguments(former->type, former->arguments),
      metadata::parse_queue_type(text_argument(requested.arguments, kDeclaredType).value_or(""))};
}

bool RecentDeclarations::note(std::string_view queue, const AcceptedDeclaration& declaration) {
  std::vector<Entry>& entries = entries_.own();
  const std::size_t before = entries.size();
  const std::uint32_t name = crc32c(0, queue);
  if (const auto known = std::ranges::find(entries, name, &Entry::queue); known != entries.end())
    entries.erase(known);
  else if (before == kQueuesMax)
    entries.erase(entries.begin());
  entries.push_back({name, declaration});
  return entries.size() > before;
}

std::optional<AcceptedDeclaration> RecentDeclarations::find(std::string_view queue) const {
  const auto known = std::ranges::find(*entries_, crc32c(0, queue), &Entry::queue);
  return known == entries_.end() ? std::nullopt : std::optional(known->declaration);
}

const metadata::FormerArguments* former_needed_to_declare(const metadata::QueueDef& queue,
                                                          const ConsumerHabit& habit,
                                                          const DeclarationRules& rules) {
  if (!habit.declaration || queue.former.empty()) return nullptr;
  const auto repeated = repeated_declaration(queue, *habit.declaration, rules);
  if (!repeated) return nullptr;
  const auto* former = metadata::find_used_former(queue, *repeated);
  if (!rules.is_relaxed) return former;
  const metadata::QueueDef relaxed = relaxed_declaration(queue, *repeated);
  if (matches_former(queue, {queue.type, queue.arguments}, relaxed)) return nullptr;
  return former != nullptr ? former : metadata::find_used_former(queue, relaxed);
}

const metadata::FormerArguments* former_needed_to_consume(const metadata::QueueDef& queue,
                                                          const ConsumerHabit& habit) {
  constexpr auto kClassic = metadata::QueueType::classic;
  if (!habit.has_global_prefetch || queue.type == kClassic) return nullptr;
  const auto found = std::ranges::find(*queue.former, kClassic, &metadata::FormerArguments::type);
  return found == queue.former.end() ? nullptr : &*found;
}

}  // namespace warren::broker
