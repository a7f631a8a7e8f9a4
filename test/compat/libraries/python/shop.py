"""The service "shop": it registers with the local agent, calls the service "prices",
and shuts down without losing a request."""

import asyncio
import logging
import os
import random
import signal

from aiohttp import ClientError, ClientSession, ClientTimeout, web
from consul import Check, ConsulException
from consul.aio import Consul

PORT = int(os.environ.get("PORT", "9001"))
ID = f"shop-{PORT}"


async def fetch_price(consul, session):
    _, instances = await consul.health.service("prices", passing=True)
    if not instances:
        raise web.HTTPBadGateway(text="prices has no healthy instance\n")
    instance = random.choice(instances)
    # A service without an address of its own has the address of its node.
    host = instance["Service"]["Address"] or instance["Node"]["Address"]
    async with session.get(f"http://{host}:{instance['Service']['Port']}/") as response:
        return await response.text()


async def serve(consul, session):
    async def health(request):
        return web.Response(text="ok\n")

    async def order(request):
        try:
            price = await fetch_price(consul, session)
        except (ClientError, ConsulException, asyncio.TimeoutError) as error:
            raise web.HTTPBadGateway(text=f"{error!r}\n") from error
        return web.Response(text=f"{ID} sold one item for {price}\n")

    stopping = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stopping.set)

    app = web.Application()
    app.add_routes([web.get("/health", health), web.post("/orders", order)])
    runner = web.AppRunner(app)
    await runner.setup()
    await web.TCPSite(runner, port=PORT).start()
    check = Check.http(f"http://127.0.0.1:{PORT}/health", interval="5s", deregister="10m")
    await consul.agent.service.register("shop", service_id=ID, port=PORT, check=check)

    await stopping.wait()
    try:
        await consul.agent.service.deregister(ID)
    except (ClientError, ConsulException, asyncio.TimeoutError):
        logging.exception("cannot deregister")
    await asyncio.sleep(6)  # Clients may cache a DNS answer for 5 s.
    await runner.cleanup()  # Waits for the open requests.


async def main():
    async with (
        Consul(connections_timeout=5) as consul,  # Reads CONSUL_HTTP_ADDR.
        ClientSession(timeout=ClientTimeout(total=10), raise_for_status=True) as session,
    ):
        await serve(consul, session)


if __name__ == "__main__":
    asyncio.run(main())
