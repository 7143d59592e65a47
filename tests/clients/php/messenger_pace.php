<?php
// The manual's advice for Symfony Messenger on a queue with max-unacked, which is 1 here.

require_once 'Symfony/Component/Messenger/autoload.php';
require_once 'Symfony/Component/Messenger/Bridge/Amqp/autoload.php';
require_once 'Symfony/Component/EventDispatcher/autoload.php';
require_once 'Symfony/Contracts/Service/autoload.php';

use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\{AmqpTransport, Connection};

class Locator implements Psr\Container\ContainerInterface
{
    use Symfony\Contracts\Service\ServiceLocatorTrait;
}

function connect(): AmqpTransport
{
    return new AmqpTransport(Connection::fromDsn('amqp://guest:guest@127.0.0.1:' . getenv('AMQP_PORT') . '/%2f/jobs?confirm_timeout=30'));
}

function report(string $name, array $seen, array $wanted): void
{
    echo $seen === $wanted ? "ok $name\n" : "FAIL $name: " . json_encode($seen) . "\n";
}

$transport = connect();
$rival = connect();
foreach (['fails', 'second', 'third'] as $name) {
    $transport->send(new Messenger\Envelope((object) ['name' => $name]));
}

$begun = $fetchedByRival = [];
$handler = function (stdClass $job) use (&$begun, &$fetchedByRival, $rival) {
    $begun[] = $job->name;
    $fetchedByRival[] = count([...$rival->get()]);
    if ($job->name === 'fails') {
        throw new Exception('as wanted');
    }
};
$bus = new Messenger\MessageBus([
    new Messenger\Middleware\HandleMessageMiddleware(new Messenger\Handler\HandlersLocator([stdClass::class => [$handler]])),
]);
$events = new EventDispatcher();
$events->addSubscriber(new Messenger\EventListener\SendFailedMessageForRetryListener(
    new Locator(['jobs' => fn () => $transport]),
    new Locator(['jobs' => fn () => new Messenger\Retry\MultiplierRetryStrategy(3, 600000)])));
$events->addSubscriber(new Messenger\EventListener\StopWorkerOnMessageLimitListener(3));
$events->addSubscriber(new Messenger\EventListener\StopWorkerOnTimeLimitListener(60));
(new Messenger\Worker(['jobs' => $transport], $bus, $events))->run();

report('a_running_job_takes_a_place', $fetchedByRival, [0, 0, 0]);
report('a_retry_takes_no_place', $begun, ['fails', 'second', 'third']);
