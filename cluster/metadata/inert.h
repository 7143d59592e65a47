#pragma once
// The mark of an inert queue or delayed exchange. No argument or policy removes or forwards its
// messages. The mark is one of the object's arguments, so it begins with the declaration, ends with
// the object, and is copied wherever the definitions go. Pure.

#include <string_view>

#include "cluster/metadata/catalogue.h"

namespace warren::metadata {

inline constexpr std::string_view kInertArgument = "x-warren-inert";

inline bool is_inert(const FieldTable& arguments) {
  return arguments.find(kInertArgument) != nullptr;
}

/// The queue of a delayed exchange is inert if its exchange is.
inline bool is_inert(const QueueDef& queue, const Catalogue& catalogue) {
  if (!queue.delays) return is_inert(queue.arguments);
  const ExchangeDef* exchange = catalogue.find_exchange(queue.vhost, queue.name);
  return exchange != nullptr && is_inert(exchange->arguments);
}

}  // namespace warren::metadata
