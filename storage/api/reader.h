#pragma once
// Reads that wait for the disc on another thread, so that the event loop does not.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace warren::storage {

/// A disc whose reads take this long is avoided where there is a choice.
inline constexpr std::int64_t kSlowReadMs = 50;

/// Implemented by ThreadReader and by the simulator. Owner: the event loop's thread.
class Reader {
 public:
  virtual ~Reader() = default;

  /// Runs `work` on another thread, and then `done` on the owner's. Jobs end in any order. Both
  /// functions are destroyed on the owner's thread. A reader that has stopped calls neither.
  virtual void submit(std::function<void()> work, std::function<void()> done) = 0;
  /// A job calls this after each row. Returns false if the job has taken so long that it should
  /// deliver what it has.
  virtual bool row_done(std::size_t bytes) = 0;
  /// The time that one read from the disc has lately taken, or 0 if nothing has been read.
  virtual std::int64_t read_ms() const = 0;
};

/// The result of one job. Destroying or resetting this object discards the result.
template <class T>
class PendingRead {
 public:
  /// `work` returns a T, and must own all that it uses except the store. `wake` is called when the
  /// result has arrived. Without a reader, `work` runs at once and `wake` is not called.
  template <class Work>
  void start(Reader* reader, Work work, std::function<void()> wake) {
    result_ = std::make_shared<std::optional<T>>();
    if (reader == nullptr) return void(result_->emplace(work()));
    const auto read = std::make_shared<std::optional<T>>();
    const std::weak_ptr wanted(result_);
    reader->submit(
        [read, wanted, work = std::move(work)] {
          if (!wanted.expired()) read->emplace(work());
        },
        [read, wanted, wake = std::move(wake)] {
          if (wanted.expired()) return;
          wanted.lock()->emplace(std::move(**read));
          wake();
        });
  }
  bool is_started() const { return result_ != nullptr; }
  bool is_ready() const { return result_ && result_->has_value(); }
  /// Requires: is_ready(). Another job may be started afterwards.
  T take() { return std::move(**std::exchange(result_, nullptr)); }
  void reset() { result_.reset(); }

 private:
  std::shared_ptr<std::optional<T>> result_;
};

}  // namespace warren::storage
