#pragma once
// Keeps the meaning of those arguments of bindings that RabbitMQ cannot express in JSON. Pure.

#include <optional>
#include <string_view>

#include "node/migration/core/amqp_link.h"
#include "node/migration/definitions/comparison.h"

namespace warren::migration {

/// RabbitMQ exports a void value as this text. In a binding, it matches any value of its header.
inline constexpr std::string_view kExportedVoid = "undefined";

/// Turns that text into null, at any depth. Safe on any thread.
void restore_voids(json::value& arguments);
/// The reverse of restore_voids().
void export_voids(json::value& arguments);

/// The binding of this cluster that `definition` describes, if JSON would change its arguments.
std::optional<metadata::BindingDef> binding_beyond_json(const metadata::Catalogue& catalogue,
                                                        const Definition& definition);

/// Creates one binding on the old broker with AMQP.
class BindingCall {
 public:
  BindingCall(Context& context, metadata::BindingDef binding);
  /// Returns the outcome once it is known. Errors: unavailable, invalid_argument (a refusal).
  std::optional<Result<void>> tick();

 private:
  void bind();

  const metadata::BindingDef binding_;
  std::optional<Result<void>> outcome_;
  AmqpLink link_;
};

}  // namespace warren::migration
