foreach(room config message wire/amqp091 wire/mqtt shovel access backup broker/routing queues/queue queues/stream queues/references queues/pipe queues/handover queues/group
        queues broker/policies broker/definitions broker clients protocols/amqp091 wire/stomp protocols/stomp
        protocols/mqtt/state protocols/mqtt
        wire/amqp10/types wire/amqp10/client wire/amqp10/message wire/amqp10/filter wire/amqp10 protocols/amqp10/management protocols/amqp10
        wire/stream protocols/stream/access protocols/stream
        wire/websocket protocols/websocket
        outbound logins/http logins/ldap logins/oauth federation
        queues/logs queues/contents upgrade cluster_access net bridges app/stack app runtime stats standby/link standby/service migration control
        offline page http ctl perf main)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${room}/CMakeLists.txt)
    add_subdirectory(${room})
  endif()
endforeach()

# The tools link only the first library, because loading the node's shared libraries would take most of their run time.
warren_merge(warren_common warren_backup warren_calls warren_config warren_membership)
warren_merge(warren_server warren_http warren_offline warren_perf)
