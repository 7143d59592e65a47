#pragma once
// Tables of a pipe whose entries can also be found by their queue. When one queue changes its
// leader, only the entries of that queue are visited.

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "cluster/metadata/types.h"

namespace warren::broker::pipe {

/// The ids that belong to each queue.
class QueueIndex {
 public:
  void add(metadata::QueueUid uid, std::uint64_t id) { pairs_.emplace(uid, id); }
  void remove(metadata::QueueUid uid, std::uint64_t id) { pairs_.erase({uid, id}); }
  /// Ascending.
  std::vector<std::uint64_t> ids_of(metadata::QueueUid uid) const {
    std::vector<std::uint64_t> ids;
    for (auto at = pairs_.lower_bound({uid, 0}); at != pairs_.end() && at->first == uid; ++at)
      ids.push_back(at->second);
    return ids;
  }

 private:
  std::set<std::pair<metadata::QueueUid, std::uint64_t>> pairs_;
};

/// A map from ids to values. Requires: a value has a member `uid`, which never changes.
template <class T>
class ByQueue {
 public:
  using iterator = typename std::map<std::uint64_t, T>::iterator;

  iterator find(std::uint64_t id) { return all_.find(id); }
  iterator begin() { return all_.begin(); }
  iterator end() { return all_.end(); }
  std::size_t size() const { return all_.size(); }
  T& at(std::uint64_t id) { return all_.at(id); }
  /// Returns the value of this id. A value that is there already stays as it is.
  T& emplace(std::uint64_t id, T value) {
    T& stored = all_.try_emplace(id, std::move(value)).first->second;
    index_.add(stored.uid, id);
    return stored;
  }
  void erase(iterator at) {
    index_.remove(at->second.uid, at->first);
    all_.erase(at);
  }
  void erase(std::uint64_t id) {
    if (const auto at = find(id); at != end()) erase(at);
  }
  /// Both ascending.
  std::vector<std::uint64_t> ids_of(metadata::QueueUid uid) const { return index_.ids_of(uid); }
  std::vector<std::uint64_t> ids() const {
    std::vector<std::uint64_t> ids;
    ids.reserve(all_.size());
    for (const auto& entry : all_) ids.push_back(entry.first);
    return ids;
  }

 private:
  std::map<std::uint64_t, T> all_;
  QueueIndex index_;
};

/// Requests that await their answers. Requires: a request has the members `uid`, `holder` and
/// `done`.
template <class T>
class OpenRequests : private ByQueue<T> {
 public:
  using ByQueue<T>::at;
  using ByQueue<T>::ids;
  using ByQueue<T>::ids_of;

  void add(std::uint64_t id, T request) {
    if (request.holder != 0) by_holder_.emplace(request.holder, id);
    this->emplace(id, std::move(request));
  }
  /// Removes a request, and returns its callback. That is empty if the request is not open.
  decltype(T::done) take(std::uint64_t id) {
    const auto found = this->find(id);
    if (found == this->end()) return nullptr;
    auto done = std::move(found->second.done);
    by_holder_.erase({found->second.holder, id});
    this->erase(found);
    return done;
  }
  /// Removes the requests of one holder for one queue, without answers.
  void drop(metadata::QueueUid uid, std::uint64_t holder) {
    for (auto next = by_holder_.lower_bound({holder, 0});
         next != by_holder_.end() && next->first == holder;)
      if (const std::uint64_t id = (next++)->second; at(id).uid == uid) take(id);
  }

 private:
  std::set<std::pair<std::uint64_t, std::uint64_t>> by_holder_;  ///< holders and ids
};

}  // namespace warren::broker::pipe
