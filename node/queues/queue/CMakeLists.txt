warren_room(warren_queue DEPS warren_base warren_message warren_raft FOLDERS accounting alteration backlog delays delivery disposal grace keys memory once returns unready)
