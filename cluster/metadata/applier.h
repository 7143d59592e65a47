#pragma once
// One command on its way into the catalogue. Each function first checks everything, then changes:
// an error leaves the catalogue as it was. Private to this room.

#include "cluster/metadata/catalogue.h"
#include "cluster/metadata/records.h"

#include <deque>
#include <functional>
#include <string>
#include <string_view>

namespace warren::metadata {

class Applier {
 public:
  Applier(Catalogue& catalogue, Allowance allowance) : c_(catalogue), allowance_(std::move(allowance)) {}

  // apply_vhosts.cpp
  Result<void> operator()(const PutVhost& command);
  Result<void> operator()(const DeleteVhost& command);
  Result<void> operator()(const PutPolicy& command);
  Result<void> operator()(const DeletePolicy& command);
  Result<void> operator()(const PutParameter& command);
  Result<void> operator()(const DeleteParameter& command);
  Result<void> operator()(const Activate& command);
  // apply_users.cpp
  Result<void> operator()(const PutUser& command);
  Result<void> operator()(const DeleteUser& command);
  Result<void> operator()(const PutPermission& command);
  Result<void> operator()(const DeletePermission& command);
  Result<void> operator()(const PutTopicPermission& command);
  Result<void> operator()(const DeleteTopicPermission& command);
  // apply_topology.cpp
  Result<void> operator()(const DeclareExchange& command);
  Result<void> operator()(const DeleteExchange& command);
  Result<void> operator()(const DeclareQueue& command);
  Result<void> operator()(const AlterQueue& command);
  Result<void> operator()(const NoteFormerUse& command);
  Result<void> operator()(const DeleteQueue& command);
  Result<void> operator()(const DeleteQueues& command);
  Result<void> operator()(const Bind& command);
  Result<void> operator()(const Unbind& command);

  // apply_members.cpp
  Result<void> operator()(const PutCluster& command);
  Result<void> operator()(const PutMember& command);
  Result<void> operator()(const RemoveMember& command);
  Result<void> operator()(const DropTransient& command);
  Result<void> operator()(const ChangeReplica& command);
  Result<void> operator()(const KeepStream& command);
  Result<void> operator()(const PauseQueue& command);
  Result<void> operator()(const MarkMember& command);

  // own.cpp: what one member decides
  Result<void> own(const DeclareQueue& command);
  Result<void> own(const Bind& command);
  Result<void> own(const Unbind& command);
  Result<void> own(const DeleteQueue& command);

  Applied take() { return std::move(out_); }

  /// Puts a binding into the vhost's two indexes. Owner: the caller has checked it is new.
  static void index_binding(Vhost& vhost, BindingKey key, BindingDef def);

 private:
  friend class Sweep;
  using Bindings = std::map<BindingKey, BindingDef>;

  template <class T>
  void effect(T&& e) {
    out_.changed = true;
    out_.effects.emplace_back(std::forward<T>(e));
  }
  Result<void> change_queue(QueueUid uid, const std::function<void(QueueDef&)>& change);
  void put_row(RowObject object);
  void erase_row(const RowObject& object);
  Vhost* find_vhost(std::string_view name);
  Result<Vhost*> require_vhost(std::string_view name);
  Result<void> require_user(std::string_view name);

  void add_predeclared_exchanges(Vhost& vhost);
  QueueUid take_uid(QueueUid wanted);
  Bindings::iterator erase_binding(Vhost& vhost, Bindings::iterator at);
  /// Erases the bindings from and to an object that is being deleted. Those beyond the allowance are left to the sweep.
  void erase_bindings_of(Vhost& vhost, const std::string& name, bool is_queue, std::deque<std::string>& sources);
  void erase_queue(Vhost& vhost, const std::string& name, std::deque<std::string>& sources);
  using Queues = decltype(Vhost::queues);
  /// The queue of that name, if there is one, without what refers to it.
  void erase_messages(Queues& queues, const std::string& name);
  /// Requires: the queue exists.
  Result<void> delete_queue(Vhost& vhost, const DeleteQueue& command);
  void add_queue(Queues& queues, QueueDef def);
  void put_member(const MemberDef& def);
  void erase_member(std::uint64_t id);
  void take_member_from(const QueueDef& known, std::uint64_t member);
  void erase_exchange(Vhost& vhost, const std::string& name, std::deque<std::string>& sources);
  /// Deletes those of `sources` that are auto-delete and have no binding left, and what follows.
  void sweep_auto_delete(Vhost& vhost, std::deque<std::string> sources);
  Result<void> bind(const Bind& command);
  Result<void> unbind(const Unbind& command);
  /// How many queues of the vhost all members know of.
  std::size_t agreed_queues(const Vhost& vhost) const;
  /// Bindings that all members know of count; those to queues of a member's own do not.
  bool has_bindings_from(const Vhost& vhost, const std::string& source) const;

  Catalogue& c_;
  Allowance allowance_;  ///< what is left of it
  Applied out_;
};

/// Errors: invalid_argument, when the object could not be written back as it is.
Result<void> check_short_text(const char* what, std::string_view text);
Result<void> check_table(const char* what, std::string_view name, const FieldTable& table);

}  // namespace warren::metadata
