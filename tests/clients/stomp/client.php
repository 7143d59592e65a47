<?php
// The PHP extension: a send that waits for its receipt, and an acknowledged delivery.
$stomp = new Stomp("tcp://127.0.0.1:" . getenv("STOMP_PORT"), "guest", "guest");
$stomp->setReadTimeout(30);
$sent = $stomp->send("/queue/php", "hello", ["persistent" => "true", "receipt" => "1"]);
$stomp->subscribe("/queue/php", ["ack" => "client"]);
$frame = $stomp->readFrame();
$good = $sent && $frame && $frame->body === "hello" && $stomp->ack($frame, ["receipt" => "2"]);
echo $good ? "ok send and acknowledge\n" : "FAIL send and acknowledge: " . $stomp->error() . "\n";
