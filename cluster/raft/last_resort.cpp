// Lets a group that can never regain its majority continue with one member. This is outside the
// Raft protocol, and only an operator starts it.
#include "cluster/raft/core.h"

namespace warren::raft {

Result<void> Core::take_over() {
  if (role_ == Role::stopped || !options_->may_vote)
    return make_error(Errc::conflict, "this member cannot lead");
  if (leader_ != kNoNode) return make_error(Errc::conflict, "the group has a leader");
  // The entry gets a new term, so that it cannot be mistaken for an entry that a lost member wrote
  // at this index.
  become_follower(std::max(hard_.term, promised_.term) + 1, kNoNode);
  staging_.reset();
  append_entry({log_.last_index() + 1, hard_.term, EntryKind::config,
                Slice::of(encode_config(make_config({options_->self})))});
  pre_campaign();
  finish();
  return {};
}

}  // namespace warren::raft
