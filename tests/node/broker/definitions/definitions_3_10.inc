// An export of a RabbitMQ 3.10.8 broker that was furnished for these tests.
R"json({
 "rabbit_version": "3.10.8",
 "rabbitmq_version": "3.10.8",
 "product_name": "RabbitMQ",
 "product_version": "3.10.8",
 "users": [
  {
   "name": "u",
   "password_hash": "UFIs54aJEIuQ4etOLe988twUeLoJeCQFopXb52a0VZeFZL3S",
   "hashing_algorithm": "rabbit_password_hashing_sha256",
   "tags": [],
   "limits": {
    "max-channels": 1,
    "max-connections": 1
   }
  },
  {
   "name": "guest",
   "password_hash": "cXcN1uVD4hdsZ1rbasUOfL/b4Fq1nX28V/FILeUuIUopo06U",
   "hashing_algorithm": "rabbit_password_hashing_sha256",
   "tags": [
    "administrator"
   ],
   "limits": {}
  }
 ],
 "vhosts": [
  {
   "name": "meta"
  },
  {
   "name": "pp"
  },
  {
   "name": "lim"
  },
  {
   "name": "/"
  }
 ],
 "permissions": [
  {
   "user": "u",
   "vhost": "lim",
   "configure": ".*",
   "write": ".*",
   "read": ".*"
  },
  {
   "user": "guest",
   "vhost": "meta",
   "configure": ".*",
   "write": ".*",
   "read": ".*"
  },
  {
   "user": "guest",
   "vhost": "pp",
   "configure": ".*",
   "write": ".*",
   "read": ".*"
  },
  {
   "user": "guest",
   "vhost": "/",
   "configure": ".*",
   "write": ".*",
   "read": ".*"
  },
  {
   "user": "guest",
   "vhost": "lim",
   "configure": ".*",
   "write": ".*",
   "read": ".*"
  }
 ],
 "topic_permissions": [
  {
   "user": "u",
   "vhost": "lim",
   "exchange": "amq.topic",
   "write": "^a",
   "read": "^a"
  },
  {
   "user": "guest",
   "vhost": "pp",
   "exchange": "amq.topic",
   "write": "^a",
   "read": ".*"
  }
 ],
 "parameters": [
  {
   "value": {
    "max-connections": 0
   },
   "vhost": "lim",
   "component": "vhost-limits",
   "name": "limits"
  },
  {
   "value": {
    "expires": 3600000,
    "uri": "amqp://localhost"
   },
   "vhost": "pp",
   "component": "federation-upstream",
   "name": "up"
  },
  {
   "value": {
    "dest-protocol": "amqp091",
    "dest-queue": "b",
    "dest-uri": "amqp://",
    "src-protocol": "amqp091",
    "src-queue": "a",
    "src-uri": "amqp://"
   },
   "vhost": "pp",
   "component": "shovel",
   "name": "sh"
  },
  {
   "value": {
    "max-queues": 10
   },
   "vhost": "pp",
   "component": "vhost-limits",
   "name": "limits"
  },
  {
   "value": {
    "pattern": ".*",
    "definition": {
     "expires": 10000000,
     "max-length": 3
    },
    "priority": 1,
    "apply-to": "queues"
   },
   "vhost": "pp",
   "component": "operator_policy",
   "name": "op"
  }
 ],
 "global_parameters": [
  {
   "name": "mine",
   "value": {
    "a": [
     1,
     2
    ]
   }
  },
  {
   "name": "internal_cluster_id",
   "value": "rabbitmq-cluster-id-YcH-8lX6a2VdBVtP0fix6w"
  }
 ],
 "policies": [
  {
   "vhost": "pp",
   "name": "a9",
   "pattern": ".*",
   "apply-to": "all",
   "definition": {
    "max-length": 5
   },
   "priority": 3
  },
  {
   "vhost": "pp",
   "name": "p1",
   "pattern": ".*",
   "apply-to": "all",
   "definition": {
    "max-length": 5
   },
   "priority": 3
  },
  {
   "vhost": "pp",
   "name": "p",
   "pattern": ".*",
   "apply-to": "all",
   "definition": {
    "max-length": 5,
    "overflow": "reject-publish"
   },
   "priority": 3
  },
  {
   "vhost": "pp",
   "name": "p2",
   "pattern": ".*",
   "apply-to": "all",
   "definition": {
    "max-length": 5
   },
   "priority": 3
  }
 ],
 "queues": [
  {
   "name": "args",
   "vhost": "pp",
   "durable": true,
   "auto_delete": false,
   "arguments": {
    "arr": [
     1,
     "a"
    ],
    "b": true,
    "big": 1099511627776,
    "e": [],
    "et": {},
    "f": 1.5,
    "neg": -1,
    "s": "t",
    "tab": {
     "k": 1
    },
    "x-message-ttl": 60000
   }
  },
  {
   "name": "s",
   "vhost": "pp",
   "durable": true,
   "auto_delete": false,
   "arguments": {
    "x-queue-type": "stream"
   }
  },
  {
   "name": "qq",
   "vhost": "pp",
   "durable": true,
   "auto_delete": false,
   "arguments": {
    "x-queue-type": "quorum"
   }
  },
  {
   "name": "c",
   "vhost": "pp",
   "durable": true,
   "auto_delete": false,
   "arguments": {}
  },
  {
   "name": "c1",
   "vhost": "lim",
   "durable": false,
   "auto_delete": false,
   "arguments": {}
  },
  {
   "name": "a",
   "vhost": "/",
   "durable": true,
   "auto_delete": false,
   "arguments": {}
  },
  {
   "name": "b",
   "vhost": "/",
   "durable": true,
   "auto_delete": false,
   "arguments": {}
  }
 ],
 "exchanges": [
  {
   "name": "x1",
   "vhost": "pp",
   "type": "topic",
   "durable": true,
   "auto_delete": false,
   "internal": false,
   "arguments": {
    "alternate-exchange": "ae"
   }
  },
  {
   "name": "w1",
   "vhost": "lim",
   "type": "direct",
   "durable": false,
   "auto_delete": false,
   "internal": false,
   "arguments": {}
  },
  {
   "name": "tx",
   "vhost": "/",
   "type": "direct",
   "durable": false,
   "auto_delete": false,
   "internal": false,
   "arguments": {}
  },
  {
   "name": "tx3",
   "vhost": "/",
   "type": "direct",
   "durable": false,
   "auto_delete": false,
   "internal": false,
   "arguments": {
    "alternate-exchange": "y"
   }
  }
 ],
 "bindings": [
  {
   "source": "amq.topic",
   "vhost": "pp",
   "destination": "x1",
   "destination_type": "exchange",
   "routing_key": "",
   "arguments": {}
  },
  {
   "source": "x1",
   "vhost": "pp",
   "destination": "args",
   "destination_type": "queue",
   "routing_key": "k.#",
   "arguments": {
    "a": 1
   }
  }
 ]
})json"
