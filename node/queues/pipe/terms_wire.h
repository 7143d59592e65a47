#pragma once
// The bytes of PublishTerms in a pipe.

#include "node/queues/pipe/wire.h"

namespace warren::broker::pipe {

/// Writes the batch's terms, which may be null, and its publisher's tag.
void put_terms(Out& out, const PublishBatch& batch);
/// The holders of the session begin at `first_holder`.
void take_terms(In& in, HolderId first_holder, PublishBatch& batch);

}  // namespace warren::broker::pipe
