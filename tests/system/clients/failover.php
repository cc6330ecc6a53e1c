<?php
// failover.php - phpredis' side of ../applications.py. After an error, it calls
// $connect if the setup defines one, and otherwise keeps its client.
eval(getenv('SETUP'));
$target = getenv('TARGET');

while (($line = fgets(STDIN)) !== false) {
    try {
        $client ??= $connect();
        $length = $client->rPush($target, trim($line));
        $read = $length === false ? false : $client->lLen($target);
        if ($read === false) {
            throw new RuntimeException((string) $client->getLastError());
        }
        if ($read < $length) {
            fwrite(STDERR, "a stale read\n");
            exit(1);
        }
        echo "ok\n";
    } catch (Exception $error) {
        fwrite(STDERR, $error->getMessage() . "\n");
        $client = isset($connect) ? null : $client;
        echo "failed\n";
    }
}
