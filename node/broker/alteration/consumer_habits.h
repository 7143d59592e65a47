#pragma once
// What the application of a consumer will do again when it reconnects, and whether that needs the
// former arguments of its queue. Pure.

#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/lazy_container.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

/// A declaration that a queue has accepted. It refers to the queue's own arguments of that time,
/// so its size does not depend on what the client sent.
struct AcceptedDeclaration {
  std::uint32_t arguments{0};               ///< their digest
  std::optional<metadata::QueueType> type;  ///< no value = the default type
  // NOLINTNEXTLINE(modernize-use-nullptr): the generated comparison has a literal 0.
  auto operator<=>(const AcceptedDeclaration&) const = default;
};
/// Requires: `queue` has accepted `requested`, or is created by it.
AcceptedDeclaration accepted_declaration(const metadata::QueueDef& queue,
                                         const metadata::QueueDef& requested);

/// The last declarations of one connection.
class RecentDeclarations {
 public:
  static constexpr std::size_t kQueuesMax = 1'024;
  static constexpr std::int64_t kEntryCost = 24;

  /// Returns true if the list has grown. A full list forgets its oldest queue.
  bool note(std::string_view queue, const AcceptedDeclaration& declaration);
  std::optional<AcceptedDeclaration> find(std::string_view queue) const;

 private:
  struct Entry {
    std::uint32_t queue{0};  ///< the digest of its name
    AcceptedDeclaration declaration;
  };
  LazyContainer<std::vector<Entry>> entries_;
};

struct ConsumerHabit {
  std::optional<AcceptedDeclaration> declaration;  ///< of the queue, on the consumer's connection
  bool has_global_prefetch{false};
  // NOLINTNEXTLINE(modernize-use-nullptr): the generated comparison has a literal 0.
  auto operator<=>(const ConsumerHabit&) const = default;
};

/// The settings by which a node judges a declaration.
struct DeclarationRules {
  const metadata::Catalogue& catalogue;
  std::string_view default_queue_type{};  ///< of the node
  bool is_relaxed{false};                 ///< a quorum queue may be declared as classic
};

/// The former arguments without which the consumer's declaration would be refused, or null.
const metadata::FormerArguments* former_needed_to_declare(const metadata::QueueDef& queue,
                                                          const ConsumerHabit& habit,
                                                          const DeclarationRules& rules);
/// The former arguments without which its global prefetch would be refused, or null.
const metadata::FormerArguments* former_needed_to_consume(const metadata::QueueDef& queue,
                                                          const ConsumerHabit& habit);

}  // namespace warren::broker
