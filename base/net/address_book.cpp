#include "base/net/address_book.h"

#include <algorithm>

namespace warren::net {

const std::shared_ptr<AddressBook>& AddressBook::of_process() {
  // It is never destroyed, because a look-up may still run when the process exits.
  static const auto* const book = new std::shared_ptr<AddressBook>(std::make_shared<AddressBook>());
  return *book;
}

// ---- look-ups -----------------------------------------------------------------------------------

AddressBook::Clock::time_point AddressBook::look_up(const std::string& host,
                                                    std::weak_ptr<void> owner, OnAnswer done) {
  const Clock::time_point now = Clock::now();
  {
    const std::lock_guard guard(lock_);
    Host& entry = hosts_[host];
    entry.used = ++uses_;
    std::erase_if(entry.waiting, [](const auto& waiter) { return waiter.first.expired(); });
    entry.waiting.emplace_back(std::move(owner), std::move(done));
    if (entry.asked_at) return *entry.asked_at;
    entry.asked_at = now;
  }
  const bool started = resolvers_.run([weak = weak_from_this(), resolve = resolve_, host] {
    const Answer answer = resolve ? resolve(host) : query_host(host);
    if (const auto self = weak.lock()) self->take_answer(host, answer);
  });
  if (!started)
    take_answer(host, make_error(Errc::unavailable, "too many names are being resolved at once"));
  return now;
}

void AddressBook::take_answer(const std::string& host, const Answer& answer) {
  std::unique_lock guard(lock_);
  Host& entry = hosts_[host];
  if (answer) entry.answer = *answer;
  if (!answer && answer.error().code == Errc::not_found) entry.answer.clear();
  entry.asked_at.reset();
  const auto waiting = std::exchange(entry.waiting, {});
  if (hosts_.size() > kEntriesMax) {
    hosts_.erase(std::ranges::min_element(hosts_, {}, [](const auto& each) {
      return std::pair(each.second.asked_at.has_value(), each.second.used);
    }));
  }
  guard.unlock();
  for (const auto& [owner, done] : waiting)
    if (!owner.expired()) done(answer);
}

AddressBook::Known AddressBook::known(const std::string& host, const std::string& peer) const {
  const std::lock_guard guard(lock_);
  Known known;
  if (const auto found = hosts_.find(host); found != hosts_.end())
    known.answer = found->second.answer;
  if (const auto found = peers_.find(peer); found != peers_.end()) {
    known.last_good = found->second.last_good;
    known.called_from = found->second.called_from;
  }
  return known;
}

// ---- peers --------------------------------------------------------------------------------------

AddressBook::Peer& AddressBook::use_peer(const std::string& peer) {
  if (peers_.size() >= kEntriesMax && !peers_.contains(peer)) {
    // Nodes are dropped last, so that many shovels cannot displace the members.
    peers_.erase(std::ranges::min_element(peers_, {}, [](const auto& each) {
      return std::pair(each.first.find('@') != std::string::npos, each.second.used);
    }));
  }
  Peer& entry = peers_[peer];
  entry.used = ++uses_;
  return entry;
}

void AddressBook::note_reached(const std::string& peer, const Endpoint& at) {
  const std::lock_guard guard(lock_);
  if (std::exchange(use_peer(peer).last_good, at) != at || !write_failure_.empty()) write_soon();
}

void AddressBook::note_caller(const std::string& peer, const Endpoint& from) {
  if (!is_numeric_address(from.address)) return;
  const std::lock_guard guard(lock_);
  use_peer(peer).called_from = from;
}

void AddressBook::forget(const std::string& peer) {
  const std::lock_guard guard(lock_);
  if (peers_.erase(peer) != 0) write_soon();
}

// ---- the file -----------------------------------------------------------------------------------

void AddressBook::keep_in(AddressFile file) {
  const AddressFile::Entries entries = file.read();
  const std::lock_guard guard(lock_);
  file_ = std::move(file);
  for (const auto& [peer, at] : entries) use_peer(peer).last_good = at;
}

/// If the writer refuses the job, another one is waiting, and will see this change.
void AddressBook::write_soon() {
  if (!file_.path.empty()) writer_.run([self = shared_from_this()] { self->write_file(); });
}

void AddressBook::write_file() {
  std::unique_lock guard(lock_);
  const AddressFile file = file_;
  AddressFile::Entries entries;
  for (const auto& [name, peer] : peers_)
    if (peer.last_good) entries.emplace_hint(entries.end(), name, *peer.last_good);
  guard.unlock();
  const Result<void> written = file.write(entries);
  guard.lock();
  write_failure_ = written ? std::string() : written.error().text;
}

std::string AddressBook::write_failure() const {
  const std::lock_guard guard(lock_);
  return write_failure_;
}

}  // namespace warren::net
