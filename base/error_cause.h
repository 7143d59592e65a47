#pragma once
// The particular failures that callers branch on. No caller recognises an error by its text.

#include "base/result.h"

namespace warren {

enum class Cause : int {
  unspecified = 0,
};

}  // namespace warren
