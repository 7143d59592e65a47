#pragma once
// A reader while a StreamReaders serves it, and the lists that it can be in.

#include <boost/intrusive/list.hpp>
#include <cstddef>

#include "node/queues/stream/stream_reader.h"

namespace warren::broker {

template <class Tag>
using ReaderHook =
    boost::intrusive::list_base_hook<boost::intrusive::tag<Tag>,
                                     boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;
using LineHook = ReaderHook<struct InReaderLine>;
using OpenChunkHook = ReaderHook<struct HasOpenChunk>;
using MovedHook = ReaderHook<struct HasMoved>;

/// A reader leaves all its lists when it is destroyed.
struct ServedReader : StreamReader, LineHook, OpenChunkHook, MovedHook {
  /// The reader as OpenChunks has last counted it.
  struct Counted {
    LogIndex passed{0};
    const Block* block{nullptr};  ///< of the open chunk, whose entry is `passed`
    std::size_t own_bytes{0};
    bool is_owed_message{false};
    bool operator==(const Counted&) const = default;
  };
  Counted counted;
};

template <class Hook>
using ReaderList = boost::intrusive::list<ServedReader, boost::intrusive::base_hook<Hook>,
                                          boost::intrusive::constant_time_size<false>>;

}  // namespace warren::broker
