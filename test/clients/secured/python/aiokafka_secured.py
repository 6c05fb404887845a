"""aiokafka with a login."""

import asyncio
import ssl

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

from errand import errand, report, run, values

settings = dict(bootstrap_servers=errand.brokers, security_protocol="SASL_SSL", ssl_context=ssl.create_default_context(cafile=errand.ca),
                sasl_mechanism=errand.mechanism, sasl_plain_username=errand.user, sasl_plain_password=errand.password)


async def produce():
    async with AIOKafkaProducer(acks="all", **settings) as producer:
        await asyncio.gather(*[await producer.send(errand.topic, value, value) for value in values])


async def consume():
    async with AIOKafkaConsumer(errand.topic, group_id=errand.group, auto_offset_reset="earliest", enable_auto_commit=False,
                                fetch_max_wait_ms=50, **settings) as consumer:
        for _ in values:
            report((await consumer.getone()).value)
        await consumer.commit()


asyncio.run(run(produce, consume))
