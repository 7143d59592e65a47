#pragma once
// The bytes of PublishTerms in a pipe.

#include "node/queues/pipe/wire.h"

namespace warren::broker::pipe {

void put_terms(Out& out, const PublishTerms& terms);
PublishTerms take_terms(In& in);

}  // namespace warren::broker::pipe
