"""librdkafka with a login."""

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

from errand import errand, report, run, values

failures = []


def on_error(error):
    # librdkafka would try a wrong password for ever.
    if error.code() == KafkaError._AUTHENTICATION:
        failures.append(error)


def on_delivery(error, _):
    if error:
        failures.append(error)


def raise_failure():
    if failures:
        raise KafkaException(failures[0])


def settings():
    login = {"sasl.username": errand.user, "sasl.password": errand.password}
    if errand.mechanism == "OAUTHBEARER":
        login = {"sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.token.endpoint.url": errand.tokenURL,
                 "sasl.oauthbearer.client.id": errand.user, "sasl.oauthbearer.client.secret": errand.password}
    return {"bootstrap.servers": ",".join(errand.brokers), "security.protocol": "SASL_SSL", "ssl.ca.location": errand.ca,
            "sasl.mechanism": errand.mechanism, "error_cb": on_error, **login}


def produce():
    producer = Producer(settings())
    for value in values:
        producer.produce(errand.topic, value, value, on_delivery=on_delivery)
    while producer.flush(0.05):
        raise_failure()
    raise_failure()


def consume():
    consumer = Consumer({**settings(), "group.id": errand.group, "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([errand.topic])
    for _ in values:
        while (message := consumer.poll(0.05)) is None:
            raise_failure()
        if message.error():
            raise KafkaException(message.error())
        report(message.value())
    consumer.commit(asynchronous=False)
    consumer.close()


run(produce, consume)
