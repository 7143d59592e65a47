#pragma once
// An operator's command while it runs. Pure.

#include <functional>
#include <utility>

#include "node/migration/core/env.h"

namespace warren::migration {

using Answer = std::function<void(Result<json::object>)>;

/// It answers exactly once, with an error if it is destroyed before its end.
class Command {
 public:
  explicit Command(Answer answer) : answer_(std::move(answer)) {}
  virtual ~Command() {
    end(make_error(Errc::unavailable, "the cluster's leader has changed; repeat the command"));
  }

  virtual void tick() {}
  bool has_ended() const { return !answer_; }
  bool has_succeeded() const { return succeeded_; }

 protected:
  void end(Result<json::object> result) {
    if (!answer_) return;
    succeeded_ = result.has_value();
    std::exchange(answer_, nullptr)(std::move(result));
  }
  /// Makes a callback that ends the command on an error, and otherwise gives the value to `next`.
  template <class Next>
  auto then(Next next) {
    return lifetime_.guard([this, next = std::move(next)](auto result) {
      if (!result) return end(result.error());
      if constexpr (std::is_invocable_v<Next>)
        next();
      else
        next(std::move(*result));
    });
  }

  Lifetime lifetime_;

 private:
  Answer answer_;
  bool succeeded_{false};
};

}  // namespace warren::migration
