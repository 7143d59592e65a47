warren_room(warren_bridges DEPS warren_net warren_shovel TOGETHER)
