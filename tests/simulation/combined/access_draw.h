#pragma once
// The draw of the clients that use neither AMQP nor MQTT. Each protocol has a generator of its own.

#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

void draw_access(const Prng& prng, Plan& plan);

}  // namespace warren::simulation::combined
