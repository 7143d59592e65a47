#pragma once
// The bytes of PublishTerms in a pipe.

#include "node/queues/pipe/wire.h"

namespace warren::broker::pipe {

void put_terms(Out& out, const PublishTerms& terms);
/// The holders of the session begin at `first_holder`.
PublishTerms take_terms(In& in, HolderId first_holder);

}  // namespace warren::broker::pipe
