warren_room(warren_broker DEPS warren_base warren_metadata warren_message warren_access warren_definitions warren_placement
            warren_queues warren_contents Boost::json
            FOLDERS alteration deletion fairness memory oversight owners quotas reconciliation risks turn)
