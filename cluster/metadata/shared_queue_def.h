#pragma once
// A queue definition that is stored only once on each node.

#include <memory>
#include <utility>

#include "cluster/metadata/types.h"

namespace warren::metadata {

/// A copy-on-write handle, shared by the catalogue and all objects that represent the queue on this
/// node.
class SharedQueueDef {
 public:
  SharedQueueDef(QueueDef def) : def_(std::make_shared<QueueDef>(std::move(def))) {}
  operator const QueueDef&() const { return *def_; }
  const QueueDef& operator*() const { return *def_; }
  const QueueDef* operator->() const { return def_.get(); }
  /// Returns the definition for modification by an owner that holds `times` handles to it. If other
  /// handles exist, the definition is copied first, and they keep the old one.
  QueueDef& edit(long times) {
    if (def_.use_count() > times) def_ = std::make_shared<QueueDef>(*def_);
    return *def_;
  }
  bool operator==(const SharedQueueDef& other) const {
    return def_ == other.def_ || *def_ == *other.def_;
  }

 private:
  std::shared_ptr<QueueDef> def_;  ///< null only after a move
};

}  // namespace warren::metadata
