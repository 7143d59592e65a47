// What a RabbitMQ 3.10.8 broker said to a declare of durable queue q in vhost / with this type and
// argument; a dead-letter-routing-key came with a dead-letter-exchange. OK = declared.
R"golden(
classic x-message-ttl=-1 => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': {value_negative,-1}
classic x-message-ttl=0 => OK
classic x-message-ttl=1 => OK
classic x-message-ttl=2147483648 => OK
classic x-message-ttl=1099511627776 => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': {value_too_large,1099511627776}
classic x-message-ttl=315360000000 => OK
classic x-message-ttl=315360000001 => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': {value_too_large,315360000001}
classic x-message-ttl='abc' => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-message-ttl=true => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got bool"
classic x-message-ttl=void => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got void"
classic x-message-ttl=array => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got array"
classic x-message-ttl=table => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got table"
classic x-message-ttl='10' => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-expires=-1 => invalid arg 'x-expires' for queue 'q' in vhost '/': {value_negative,-1}
classic x-expires=0 => invalid arg 'x-expires' for queue 'q' in vhost '/': {value_zero,0}
classic x-expires=1 => OK
classic x-expires=2147483648 => OK
classic x-expires=1099511627776 => invalid arg 'x-expires' for queue 'q' in vhost '/': {value_too_large,1099511627776}
classic x-expires=315360000000 => OK
classic x-expires=315360000001 => invalid arg 'x-expires' for queue 'q' in vhost '/': {value_too_large,315360000001}
classic x-expires='abc' => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-expires=true => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got bool"
classic x-expires=void => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got void"
classic x-expires=array => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got array"
classic x-expires=table => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got table"
classic x-expires='10' => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-max-length=-1 => invalid arg 'x-max-length' for queue 'q' in vhost '/': {value_negative,-1}
classic x-max-length=0 => OK
classic x-max-length=1 => OK
classic x-max-length=2147483648 => OK
classic x-max-length=1099511627776 => OK
classic x-max-length='abc' => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-max-length=true => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got bool"
classic x-max-length=void => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got void"
classic x-max-length=array => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got array"
classic x-max-length=table => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got table"
classic x-max-length='10' => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-max-length-bytes=-1 => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': {value_negative,-1}
classic x-max-length-bytes=0 => OK
classic x-max-length-bytes=1 => OK
classic x-max-length-bytes=2147483648 => OK
classic x-max-length-bytes=1099511627776 => OK
classic x-max-length-bytes='abc' => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-max-length-bytes=true => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got bool"
classic x-max-length-bytes=void => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got void"
classic x-max-length-bytes=array => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got array"
classic x-max-length-bytes=table => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got table"
classic x-max-length-bytes='10' => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-max-in-memory-length=-1 => invalid arg 'x-max-in-memory-length' for queue 'q' in vhost '/' of queue type rabbit_classic_queue
classic x-max-in-memory-bytes=-1 => invalid arg 'x-max-in-memory-bytes' for queue 'q' in vhost '/' of queue type rabbit_classic_queue
classic x-max-priority=-1 => invalid arg 'x-max-priority' for queue 'q' in vhost '/': {value_negative,-1}
classic x-max-priority=0 => OK
classic x-max-priority=1 => OK
classic x-max-priority=2147483648 => invalid arg 'x-max-priority' for queue 'q' in vhost '/': {max_value_exceeded,2147483648}
classic x-max-priority=1099511627776 => invalid arg 'x-max-priority' for queue 'q' in vhost '/': {max_value_exceeded,1099511627776}
classic x-max-priority='abc' => invalid arg 'x-max-priority' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-max-priority=true => invalid arg 'x-max-priority' for queue 'q' in vhost '/': "expected integer, got bool"
classic x-max-priority=void => invalid arg 'x-max-priority' for queue 'q' in vhost '/': "expected integer, got void"
classic x-max-priority=array => invalid arg 'x-max-priority' for queue 'q' in vhost '/': "expected integer, got array"
classic x-max-priority=table => invalid arg 'x-max-priority' for queue 'q' in vhost '/': "expected integer, got table"
classic x-max-priority='10' => invalid arg 'x-max-priority' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-overflow=-1 => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-overflow=0 => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-overflow=1 => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-overflow=2147483648 => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,long}
classic x-overflow=1099511627776 => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,long}
classic x-overflow='abc' => invalid arg 'x-overflow' for queue 'q' in vhost '/': invalid_overflow
classic x-overflow=true => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,bool}
classic x-overflow=void => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,void}
classic x-overflow=array => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,array}
classic x-overflow=table => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,table}
classic x-overflow='10' => invalid arg 'x-overflow' for queue 'q' in vhost '/': invalid_overflow
classic x-dead-letter-exchange=-1 => invalid type 'signedint' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
classic x-dead-letter-exchange=0 => invalid type 'signedint' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
classic x-dead-letter-exchange=1 => invalid type 'signedint' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
classic x-dead-letter-exchange=2147483648 => invalid type 'long' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
classic x-dead-letter-exchange=1099511627776 => invalid type 'long' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
classic x-dead-letter-exchange='abc' => OK
classic x-dead-letter-exchange=true => invalid type 'bool' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
classic x-dead-letter-exchange=void => invalid type 'void' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
classic x-dead-letter-exchange=array => invalid type 'array' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
classic x-dead-letter-exchange=table => invalid type 'table' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
classic x-dead-letter-exchange='10' => OK
classic x-dead-letter-routing-key=-1 => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-dead-letter-routing-key=0 => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-dead-letter-routing-key=1 => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-dead-letter-routing-key=2147483648 => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,long}
classic x-dead-letter-routing-key=1099511627776 => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,long}
classic x-dead-letter-routing-key='abc' => OK
classic x-dead-letter-routing-key=true => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,bool}
classic x-dead-letter-routing-key=void => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,void}
classic x-dead-letter-routing-key=array => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,array}
classic x-dead-letter-routing-key=table => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,table}
classic x-dead-letter-routing-key='10' => OK
classic x-dead-letter-strategy=-1 => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/' of queue type rabbit_classic_queue
classic x-single-active-consumer=-1 => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-single-active-consumer=0 => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-single-active-consumer=1 => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-single-active-consumer=2147483648 => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,long}
classic x-single-active-consumer=1099511627776 => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,long}
classic x-single-active-consumer='abc' => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,longstr}
classic x-single-active-consumer=true => OK
classic x-single-active-consumer=void => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,void}
classic x-single-active-consumer=array => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,array}
classic x-single-active-consumer=table => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,table}
classic x-single-active-consumer='10' => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,longstr}
classic x-queue-type=-1 => invalid arg 'x-queue-type' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-queue-type=0 => invalid arg 'x-queue-type' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-queue-type=1 => invalid arg 'x-queue-type' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-queue-type=2147483648 => invalid arg 'x-queue-type' for queue 'q' in vhost '/': {unacceptable_type,long}
classic x-queue-type=1099511627776 => invalid arg 'x-queue-type' for queue 'q' in vhost '/': {unacceptable_type,long}
classic x-queue-type='abc' => invalid arg 'x-queue-type' for queue 'q' in vhost '/': "unsupported queue type 'abc'"
classic x-queue-type=true => invalid arg 'x-queue-type' for queue 'q' in vhost '/': {unacceptable_type,bool}
classic x-queue-type=void => invalid arg 'x-queue-type' for queue 'q' in vhost '/': {unacceptable_type,void}
classic x-queue-type=array => invalid arg 'x-queue-type' for queue 'q' in vhost '/': {unacceptable_type,array}
classic x-queue-type=table => invalid arg 'x-queue-type' for queue 'q' in vhost '/': {unacceptable_type,table}
classic x-queue-type='10' => invalid arg 'x-queue-type' for queue 'q' in vhost '/': "unsupported queue type '10'"
classic x-queue-mode=-1 => invalid arg 'x-queue-mode' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-queue-mode=0 => invalid arg 'x-queue-mode' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-queue-mode=1 => invalid arg 'x-queue-mode' for queue 'q' in vhost '/': {unacceptable_type,signedint}
classic x-queue-mode=2147483648 => invalid arg 'x-queue-mode' for queue 'q' in vhost '/': {unacceptable_type,long}
classic x-queue-mode=1099511627776 => invalid arg 'x-queue-mode' for queue 'q' in vhost '/': {unacceptable_type,long}
classic x-queue-mode='abc' => invalid arg 'x-queue-mode' for queue 'q' in vhost '/': "unsupported queue mode 'abc'"
classic x-queue-mode=true => invalid arg 'x-queue-mode' for queue 'q' in vhost '/': {unacceptable_type,bool}
classic x-queue-mode=void => invalid arg 'x-queue-mode' for queue 'q' in vhost '/': {unacceptable_type,void}
classic x-queue-mode=array => invalid arg 'x-queue-mode' for queue 'q' in vhost '/': {unacceptable_type,array}
classic x-queue-mode=table => invalid arg 'x-queue-mode' for queue 'q' in vhost '/': {unacceptable_type,table}
classic x-queue-mode='10' => invalid arg 'x-queue-mode' for queue 'q' in vhost '/': "unsupported queue mode '10'"
classic x-queue-version=-1 => invalid arg 'x-queue-version' for queue 'q' in vhost '/': {value_negative,-1}
classic x-queue-version=0 => invalid arg 'x-queue-version' for queue 'q' in vhost '/': "unsupported queue version '0'"
classic x-queue-version=1 => OK
classic x-queue-version=2147483648 => invalid arg 'x-queue-version' for queue 'q' in vhost '/': "unsupported queue version '2147483648'"
classic x-queue-version=1099511627776 => invalid arg 'x-queue-version' for queue 'q' in vhost '/': "unsupported queue version '1099511627776'"
classic x-queue-version='abc' => invalid arg 'x-queue-version' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-queue-version=true => invalid arg 'x-queue-version' for queue 'q' in vhost '/': "expected integer, got bool"
classic x-queue-version=void => invalid arg 'x-queue-version' for queue 'q' in vhost '/': "expected integer, got void"
classic x-queue-version=array => invalid arg 'x-queue-version' for queue 'q' in vhost '/': "expected integer, got array"
classic x-queue-version=table => invalid arg 'x-queue-version' for queue 'q' in vhost '/': "expected integer, got table"
classic x-queue-version='10' => invalid arg 'x-queue-version' for queue 'q' in vhost '/': "expected integer, got longstr"
classic x-quorum-initial-group-size=-1 => invalid arg 'x-quorum-initial-group-size' for queue 'q' in vhost '/' of queue type rabbit_classic_queue
classic x-initial-cluster-size=-1 => invalid arg 'x-initial-cluster-size' for queue 'q' in vhost '/' of queue type rabbit_classic_queue
classic x-max-age=-1 => invalid arg 'x-max-age' for queue 'q' in vhost '/' of queue type rabbit_classic_queue
classic x-stream-max-segment-size-bytes=-1 => invalid arg 'x-stream-max-segment-size-bytes' for queue 'q' in vhost '/' of queue type rabbit_classic_queue
classic x-delivery-limit=-1 => invalid arg 'x-delivery-limit' for queue 'q' in vhost '/' of queue type rabbit_classic_queue
classic x-consumer-timeout=-1 => OK
classic x-unknown=-1 => OK
classic x-quorum-target-group-size=-1 => OK
classic x-stream-filter-size-bytes=-1 => OK
quorum x-message-ttl=-1 => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': {value_negative,-1}
quorum x-message-ttl=0 => OK
quorum x-message-ttl=1 => OK
quorum x-message-ttl=2147483648 => OK
quorum x-message-ttl=1099511627776 => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': {value_too_large,1099511627776}
quorum x-message-ttl=315360000000 => OK
quorum x-message-ttl=315360000001 => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': {value_too_large,315360000001}
quorum x-message-ttl='abc' => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-message-ttl=true => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got bool"
quorum x-message-ttl=void => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got void"
quorum x-message-ttl=array => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got array"
quorum x-message-ttl=table => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got table"
quorum x-message-ttl='10' => invalid arg 'x-message-ttl' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-expires=-1 => invalid arg 'x-expires' for queue 'q' in vhost '/': {value_negative,-1}
quorum x-expires=0 => invalid arg 'x-expires' for queue 'q' in vhost '/': {value_zero,0}
quorum x-expires=1 => OK
quorum x-expires=2147483648 => OK
quorum x-expires=1099511627776 => invalid arg 'x-expires' for queue 'q' in vhost '/': {value_too_large,1099511627776}
quorum x-expires=315360000000 => OK
quorum x-expires=315360000001 => invalid arg 'x-expires' for queue 'q' in vhost '/': {value_too_large,315360000001}
quorum x-expires='abc' => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-expires=true => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got bool"
quorum x-expires=void => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got void"
quorum x-expires=array => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got array"
quorum x-expires=table => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got table"
quorum x-expires='10' => invalid arg 'x-expires' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-max-length=-1 => invalid arg 'x-max-length' for queue 'q' in vhost '/': {value_negative,-1}
quorum x-max-length=0 => OK
quorum x-max-length=1 => OK
quorum x-max-length=2147483648 => OK
quorum x-max-length=1099511627776 => OK
quorum x-max-length='abc' => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-max-length=true => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got bool"
quorum x-max-length=void => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got void"
quorum x-max-length=array => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got array"
quorum x-max-length=table => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got table"
quorum x-max-length='10' => invalid arg 'x-max-length' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-max-length-bytes=-1 => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': {value_negative,-1}
quorum x-max-length-bytes=0 => OK
quorum x-max-length-bytes=1 => OK
quorum x-max-length-bytes=2147483648 => OK
quorum x-max-length-bytes=1099511627776 => OK
quorum x-max-length-bytes='abc' => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-max-length-bytes=true => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got bool"
quorum x-max-length-bytes=void => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got void"
quorum x-max-length-bytes=array => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got array"
quorum x-max-length-bytes=table => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got table"
quorum x-max-length-bytes='10' => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-max-in-memory-length=-1 => invalid arg 'x-max-in-memory-length' for queue 'q' in vhost '/': {value_negative,-1}
quorum x-max-in-memory-length=0 => OK
quorum x-max-in-memory-length=1 => OK
quorum x-max-in-memory-length=2147483648 => OK
quorum x-max-in-memory-length=1099511627776 => OK
quorum x-max-in-memory-length='abc' => invalid arg 'x-max-in-memory-length' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-max-in-memory-length=true => invalid arg 'x-max-in-memory-length' for queue 'q' in vhost '/': "expected integer, got bool"
quorum x-max-in-memory-length=void => invalid arg 'x-max-in-memory-length' for queue 'q' in vhost '/': "expected integer, got void"
quorum x-max-in-memory-length=array => invalid arg 'x-max-in-memory-length' for queue 'q' in vhost '/': "expected integer, got array"
quorum x-max-in-memory-length=table => invalid arg 'x-max-in-memory-length' for queue 'q' in vhost '/': "expected integer, got table"
quorum x-max-in-memory-length='10' => invalid arg 'x-max-in-memory-length' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-max-in-memory-bytes=-1 => invalid arg 'x-max-in-memory-bytes' for queue 'q' in vhost '/': {value_negative,-1}
quorum x-max-in-memory-bytes=0 => OK
quorum x-max-in-memory-bytes=1 => OK
quorum x-max-in-memory-bytes=2147483648 => OK
quorum x-max-in-memory-bytes=1099511627776 => OK
quorum x-max-in-memory-bytes='abc' => invalid arg 'x-max-in-memory-bytes' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-max-in-memory-bytes=true => invalid arg 'x-max-in-memory-bytes' for queue 'q' in vhost '/': "expected integer, got bool"
quorum x-max-in-memory-bytes=void => invalid arg 'x-max-in-memory-bytes' for queue 'q' in vhost '/': "expected integer, got void"
quorum x-max-in-memory-bytes=array => invalid arg 'x-max-in-memory-bytes' for queue 'q' in vhost '/': "expected integer, got array"
quorum x-max-in-memory-bytes=table => invalid arg 'x-max-in-memory-bytes' for queue 'q' in vhost '/': "expected integer, got table"
quorum x-max-in-memory-bytes='10' => invalid arg 'x-max-in-memory-bytes' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-max-priority=-1 => invalid arg 'x-max-priority' for queue 'q' in vhost '/' of queue type rabbit_quorum_queue
quorum x-overflow=-1 => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-overflow=0 => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-overflow=1 => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-overflow=2147483648 => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,long}
quorum x-overflow=1099511627776 => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,long}
quorum x-overflow='abc' => invalid arg 'x-overflow' for queue 'q' in vhost '/': invalid_overflow
quorum x-overflow=true => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,bool}
quorum x-overflow=void => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,void}
quorum x-overflow=array => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,array}
quorum x-overflow=table => invalid arg 'x-overflow' for queue 'q' in vhost '/': {unacceptable_type,table}
quorum x-overflow='10' => invalid arg 'x-overflow' for queue 'q' in vhost '/': invalid_overflow
quorum x-dead-letter-exchange=-1 => invalid type 'signedint' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
quorum x-dead-letter-exchange=0 => invalid type 'signedint' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
quorum x-dead-letter-exchange=1 => invalid type 'signedint' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
quorum x-dead-letter-exchange=2147483648 => invalid type 'long' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
quorum x-dead-letter-exchange=1099511627776 => invalid type 'long' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
quorum x-dead-letter-exchange='abc' => OK
quorum x-dead-letter-exchange=true => invalid type 'bool' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
quorum x-dead-letter-exchange=void => invalid type 'void' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
quorum x-dead-letter-exchange=array => invalid type 'array' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
quorum x-dead-letter-exchange=table => invalid type 'table' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
quorum x-dead-letter-exchange='10' => OK
quorum x-dead-letter-routing-key=-1 => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-dead-letter-routing-key=0 => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-dead-letter-routing-key=1 => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-dead-letter-routing-key=2147483648 => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,long}
quorum x-dead-letter-routing-key=1099511627776 => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,long}
quorum x-dead-letter-routing-key='abc' => OK
quorum x-dead-letter-routing-key=true => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,bool}
quorum x-dead-letter-routing-key=void => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,void}
quorum x-dead-letter-routing-key=array => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,array}
quorum x-dead-letter-routing-key=table => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/': {unacceptable_type,table}
quorum x-dead-letter-routing-key='10' => OK
quorum x-dead-letter-strategy=-1 => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-dead-letter-strategy=0 => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-dead-letter-strategy=1 => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-dead-letter-strategy=2147483648 => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/': {unacceptable_type,long}
quorum x-dead-letter-strategy=1099511627776 => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/': {unacceptable_type,long}
quorum x-dead-letter-strategy='abc' => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/': invalid_dlx_strategy
quorum x-dead-letter-strategy=true => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/': {unacceptable_type,bool}
quorum x-dead-letter-strategy=void => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/': {unacceptable_type,void}
quorum x-dead-letter-strategy=array => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/': {unacceptable_type,array}
quorum x-dead-letter-strategy=table => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/': {unacceptable_type,table}
quorum x-dead-letter-strategy='10' => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/': invalid_dlx_strategy
quorum x-single-active-consumer=-1 => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-single-active-consumer=0 => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-single-active-consumer=1 => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-single-active-consumer=2147483648 => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,long}
quorum x-single-active-consumer=1099511627776 => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,long}
quorum x-single-active-consumer='abc' => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,longstr}
quorum x-single-active-consumer=true => OK
quorum x-single-active-consumer=void => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,void}
quorum x-single-active-consumer=array => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,array}
quorum x-single-active-consumer=table => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,table}
quorum x-single-active-consumer='10' => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,longstr}
quorum x-queue-mode=-1 => invalid arg 'x-queue-mode' for queue 'q' in vhost '/' of queue type rabbit_quorum_queue
quorum x-queue-version=-1 => invalid arg 'x-queue-version' for queue 'q' in vhost '/' of queue type rabbit_quorum_queue
quorum x-quorum-initial-group-size=-1 => invalid arg 'x-quorum-initial-group-size' for queue 'q' in vhost '/': {value_negative,-1}
quorum x-quorum-initial-group-size=0 => invalid arg 'x-quorum-initial-group-size' for queue 'q' in vhost '/': {value_zero,0}
quorum x-quorum-initial-group-size=1 => OK
quorum x-quorum-initial-group-size=2147483648 => OK
quorum x-quorum-initial-group-size=1099511627776 => OK
quorum x-quorum-initial-group-size='abc' => invalid arg 'x-quorum-initial-group-size' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-quorum-initial-group-size=true => invalid arg 'x-quorum-initial-group-size' for queue 'q' in vhost '/': "expected integer, got bool"
quorum x-quorum-initial-group-size=void => invalid arg 'x-quorum-initial-group-size' for queue 'q' in vhost '/': "expected integer, got void"
quorum x-quorum-initial-group-size=array => invalid arg 'x-quorum-initial-group-size' for queue 'q' in vhost '/': "expected integer, got array"
quorum x-quorum-initial-group-size=table => invalid arg 'x-quorum-initial-group-size' for queue 'q' in vhost '/': "expected integer, got table"
quorum x-quorum-initial-group-size='10' => invalid arg 'x-quorum-initial-group-size' for queue 'q' in vhost '/': "expected integer, got longstr"
quorum x-initial-cluster-size=-1 => invalid arg 'x-initial-cluster-size' for queue 'q' in vhost '/' of queue type rabbit_quorum_queue
quorum x-max-age=-1 => invalid arg 'x-max-age' for queue 'q' in vhost '/' of queue type rabbit_quorum_queue
quorum x-stream-max-segment-size-bytes=-1 => invalid arg 'x-stream-max-segment-size-bytes' for queue 'q' in vhost '/' of queue type rabbit_quorum_queue
quorum x-queue-leader-locator=-1 => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-queue-leader-locator=0 => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-queue-leader-locator=1 => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,signedint}
quorum x-queue-leader-locator=2147483648 => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,long}
quorum x-queue-leader-locator=1099511627776 => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,long}
quorum x-queue-leader-locator='abc' => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': invalid_queue_locator_arg
quorum x-queue-leader-locator=true => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,bool}
quorum x-queue-leader-locator=void => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,void}
quorum x-queue-leader-locator=array => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,array}
quorum x-queue-leader-locator=table => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,table}
quorum x-queue-leader-locator='10' => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': invalid_queue_locator_arg
quorum x-queue-master-locator=-1 => invalid arg 'x-queue-master-locator' for queue 'q' in vhost '/' of queue type rabbit_quorum_queue
quorum x-delivery-limit=-1 => OK
quorum x-delivery-limit=0 => OK
quorum x-delivery-limit=1 => OK
quorum x-delivery-limit=2147483648 => OK
quorum x-delivery-limit=1099511627776 => OK
quorum x-delivery-limit='abc' => OK
quorum x-delivery-limit=true => OK
quorum x-delivery-limit=void => OK
quorum x-delivery-limit=array => OK
quorum x-delivery-limit=table => OK
quorum x-delivery-limit='10' => OK
quorum x-consumer-timeout=-1 => OK
quorum x-unknown=-1 => OK
quorum x-quorum-target-group-size=-1 => OK
quorum x-stream-filter-size-bytes=-1 => OK
stream x-message-ttl=-1 => invalid arg 'x-message-ttl' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-expires=-1 => invalid arg 'x-expires' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-max-length=-1 => invalid arg 'x-max-length' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-max-length-bytes=-1 => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': {value_negative,-1}
stream x-max-length-bytes=0 => OK
stream x-max-length-bytes=1 => OK
stream x-max-length-bytes=2147483648 => OK
stream x-max-length-bytes=1099511627776 => OK
stream x-max-length-bytes='abc' => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got longstr"
stream x-max-length-bytes=true => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got bool"
stream x-max-length-bytes=void => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got void"
stream x-max-length-bytes=array => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got array"
stream x-max-length-bytes=table => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got table"
stream x-max-length-bytes='10' => invalid arg 'x-max-length-bytes' for queue 'q' in vhost '/': "expected integer, got longstr"
stream x-max-in-memory-length=-1 => invalid arg 'x-max-in-memory-length' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-max-in-memory-bytes=-1 => invalid arg 'x-max-in-memory-bytes' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-max-priority=-1 => invalid arg 'x-max-priority' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-overflow=-1 => invalid arg 'x-overflow' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-dead-letter-exchange=-1 => invalid type 'signedint' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
stream x-dead-letter-exchange=0 => invalid type 'signedint' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
stream x-dead-letter-exchange=1 => invalid type 'signedint' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
stream x-dead-letter-exchange=2147483648 => invalid type 'long' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
stream x-dead-letter-exchange=1099511627776 => invalid type 'long' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
stream x-dead-letter-exchange='abc' => invalid arg 'x-dead-letter-exchange' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-dead-letter-exchange=true => invalid type 'bool' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
stream x-dead-letter-exchange=void => invalid type 'void' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
stream x-dead-letter-exchange=array => invalid type 'array' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
stream x-dead-letter-exchange=table => invalid type 'table' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'
stream x-dead-letter-routing-key=-1 => invalid arg 'x-dead-letter-routing-key' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-dead-letter-strategy=-1 => invalid arg 'x-dead-letter-strategy' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-single-active-consumer=-1 => invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-queue-mode=-1 => invalid arg 'x-queue-mode' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-queue-version=-1 => invalid arg 'x-queue-version' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-quorum-initial-group-size=-1 => invalid arg 'x-quorum-initial-group-size' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-initial-cluster-size=-1 => invalid arg 'x-initial-cluster-size' for queue 'q' in vhost '/': {value_negative,-1}
stream x-initial-cluster-size=0 => invalid arg 'x-initial-cluster-size' for queue 'q' in vhost '/': {value_zero,0}
stream x-initial-cluster-size=1 => OK
stream x-initial-cluster-size=2147483648 => OK
stream x-initial-cluster-size=1099511627776 => OK
stream x-initial-cluster-size='abc' => invalid arg 'x-initial-cluster-size' for queue 'q' in vhost '/': "expected integer, got longstr"
stream x-initial-cluster-size=true => invalid arg 'x-initial-cluster-size' for queue 'q' in vhost '/': "expected integer, got bool"
stream x-initial-cluster-size=void => invalid arg 'x-initial-cluster-size' for queue 'q' in vhost '/': "expected integer, got void"
stream x-initial-cluster-size=array => invalid arg 'x-initial-cluster-size' for queue 'q' in vhost '/': "expected integer, got array"
stream x-initial-cluster-size=table => invalid arg 'x-initial-cluster-size' for queue 'q' in vhost '/': "expected integer, got table"
stream x-initial-cluster-size='10' => invalid arg 'x-initial-cluster-size' for queue 'q' in vhost '/': "expected integer, got longstr"
stream x-max-age=-1 => invalid arg 'x-max-age' for queue 'q' in vhost '/': {unacceptable_type,signedint}
stream x-max-age=0 => invalid arg 'x-max-age' for queue 'q' in vhost '/': {unacceptable_type,signedint}
stream x-max-age=1 => invalid arg 'x-max-age' for queue 'q' in vhost '/': {unacceptable_type,signedint}
stream x-max-age=2147483648 => invalid arg 'x-max-age' for queue 'q' in vhost '/': {unacceptable_type,long}
stream x-max-age=1099511627776 => invalid arg 'x-max-age' for queue 'q' in vhost '/': {unacceptable_type,long}
stream x-max-age=true => invalid arg 'x-max-age' for queue 'q' in vhost '/': {unacceptable_type,bool}
stream x-max-age=void => invalid arg 'x-max-age' for queue 'q' in vhost '/': {unacceptable_type,void}
stream x-max-age=array => invalid arg 'x-max-age' for queue 'q' in vhost '/': {unacceptable_type,array}
stream x-max-age=table => invalid arg 'x-max-age' for queue 'q' in vhost '/': {unacceptable_type,table}
stream x-max-age='10' => invalid arg 'x-max-age' for queue 'q' in vhost '/': invalid_max_age
stream x-stream-max-segment-size-bytes=-1 => invalid arg 'x-stream-max-segment-size-bytes' for queue 'q' in vhost '/': {value_negative,-1}
stream x-stream-max-segment-size-bytes=0 => OK
stream x-stream-max-segment-size-bytes=1 => OK
stream x-stream-max-segment-size-bytes=2147483648 => OK
stream x-stream-max-segment-size-bytes=1099511627776 => Exceeded max value for x-stream-max-segment-size-bytes
stream x-stream-max-segment-size-bytes='abc' => invalid arg 'x-stream-max-segment-size-bytes' for queue 'q' in vhost '/': "expected integer, got longstr"
stream x-stream-max-segment-size-bytes=true => invalid arg 'x-stream-max-segment-size-bytes' for queue 'q' in vhost '/': "expected integer, got bool"
stream x-stream-max-segment-size-bytes=void => invalid arg 'x-stream-max-segment-size-bytes' for queue 'q' in vhost '/': "expected integer, got void"
stream x-stream-max-segment-size-bytes=array => invalid arg 'x-stream-max-segment-size-bytes' for queue 'q' in vhost '/': "expected integer, got array"
stream x-stream-max-segment-size-bytes=table => invalid arg 'x-stream-max-segment-size-bytes' for queue 'q' in vhost '/': "expected integer, got table"
stream x-stream-max-segment-size-bytes='10' => invalid arg 'x-stream-max-segment-size-bytes' for queue 'q' in vhost '/': "expected integer, got longstr"
stream x-queue-leader-locator=-1 => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,signedint}
stream x-queue-leader-locator=0 => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,signedint}
stream x-queue-leader-locator=1 => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,signedint}
stream x-queue-leader-locator=2147483648 => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,long}
stream x-queue-leader-locator=1099511627776 => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,long}
stream x-queue-leader-locator='abc' => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': invalid_queue_locator_arg
stream x-queue-leader-locator=true => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,bool}
stream x-queue-leader-locator=void => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,void}
stream x-queue-leader-locator=array => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,array}
stream x-queue-leader-locator=table => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': {unacceptable_type,table}
stream x-queue-leader-locator='10' => invalid arg 'x-queue-leader-locator' for queue 'q' in vhost '/': invalid_queue_locator_arg
stream x-queue-master-locator=-1 => invalid arg 'x-queue-master-locator' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-delivery-limit=-1 => invalid arg 'x-delivery-limit' for queue 'q' in vhost '/' of queue type rabbit_stream_queue
stream x-consumer-timeout=-1 => OK
stream x-unknown=-1 => OK
stream x-quorum-target-group-size=-1 => OK
stream x-stream-filter-size-bytes=-1 => OK
)golden"
