"""The playground in JupyterLab, in headless Chromium. The stage lab runs this file.

It prints how long clicks take, and leaves screenshots in the folder DYNAKV_SCREENSHOTS.
"""

import os
import secrets
import shutil
import statistics
import subprocess
import sys
import urllib.request
from pathlib import Path

import pytest

pytestmark = pytest.mark.extended

NOTEBOOK = Path(__file__).resolve().parents[3] / "notebooks/14_playground.ipynb"
# Returns the milliseconds from a click until the frame after the status, which is drawn last.
TIMED_CLICK = """button => new Promise(resolve => {
  const root = button.closest('.dynakv-playground');
  const status = () => root.querySelector('.dynakv-status').innerHTML;
  const before = status(), began = performance.now();
  const poll = () => requestAnimationFrame(
    status() === before ? poll : () => resolve(performance.now() - began));
  button.click();
  poll();
})"""
# Returns the size on the screen, in pixels, of the smallest label in a figure.
SMALLEST_LABEL = """root => Math.min(...[...root.querySelectorAll('svg text')].map(
  text => parseFloat(getComputedStyle(text).fontSize) * text.getScreenCTM().a))"""


@pytest.fixture
def url(tmp_path, free_ports, wait_until):
    """Yield the address of the notebook in a JupyterLab of its own."""
    pytest.importorskip("jupyterlab")
    shutil.copy(NOTEBOOK, tmp_path)
    (port,), token = free_ports(1), secrets.token_hex()
    homes = {f"JUPYTER_{it}_DIR": str(tmp_path / f".{it}") for it in ("CONFIG", "DATA", "RUNTIME")}
    environment = os.environ | homes | {"JUPYTER_TOKEN": token}
    trust = Path(sys.executable).with_name("jupyter-trust")
    subprocess.run([trust, tmp_path / NOTEBOOK.name], env=environment, check=True)
    command = [sys.executable, "-m", "jupyterlab", "--ip=127.0.0.1", f"--port={port}"]
    command += ["--no-browser", "--allow-root", "--LabApp.extension_manager=readonly"]
    command += ["--LabApp.check_for_updates_class=jupyterlab.NeverCheckForUpdate"]
    command += ["--LabApp.news_url=None", "--log-level=ERROR"]

    def is_up():
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/api"):
                return True
        except OSError:
            return False

    with subprocess.Popen(command, cwd=tmp_path, env=environment) as server:
        try:
            wait_until(is_up, timeout_s=120)
            yield f"http://127.0.0.1:{port}/lab/tree/{NOTEBOOK.name}?token={token}"
        finally:
            server.terminate()


@pytest.fixture
def page(url):
    playwright = pytest.importorskip("playwright.sync_api")
    playwright.expect.set_options(timeout=60_000)
    with playwright.sync_playwright() as driver:
        browser = driver.chromium.launch(executable_path=shutil.which("chromium"))
        opened = browser.new_page(viewport={"width": 1440, "height": 1500})
        opened.set_default_timeout(120_000)
        opened.goto(url)
        yield opened
        browser.close()


def test_a_reader_breaks_the_cluster_and_exports_a_test(page, tmp_path):
    from playwright.sync_api import expect

    screenshots = Path(os.environ.get("DYNAKV_SCREENSHOTS", tmp_path))
    expect(page.locator(".jp-RenderedSVG").first).to_be_visible()  # before any cell has run
    expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
    page.locator(".jp-CodeCell .cm-content").first.click()
    page.keyboard.press("Control+Enter")
    play = page.locator(".dynakv-playground")
    left, right = play.locator(".dynakv-left"), play.locator(".dynakv-right")
    expect(play).to_contain_text("The ring")
    times = []
    replicas = play.locator(".dynakv-replicas").bounding_box()
    assert replicas["y"] + replicas["height"] < 850, "a window of 1440 x 900 shows them"

    def click(name, within=play):
        button = within.get_by_role("button", name=name, exact=True)
        expect(button).to_be_enabled()
        times.append((button.evaluate(TIMED_CLICK), name))

    def check(name, text):
        expect(play).to_contain_text(text)
        page.screenshot(path=screenshots / f"{name}.png")
        assert play.evaluate(SMALLEST_LABEL) >= 11

    click("Cut")
    click("Put", left)
    right.get_by_role("textbox").fill("<b>eggs</b>")
    click("Put", right)
    check("1-cut", "The owners differ")
    expect(play.locator(".dynakv-status")).to_contain_text("put <b>eggs</b>")
    click("+10 s")  # a node refuses at once only after it has noticed the partition
    play.get_by_label("W", exact=True).select_option("3")
    click("Put", right)
    check("2-refused", "QuorumUnavailable")
    play.get_by_label("W", exact=True).select_option(index=0)
    click("Heal")
    click("+10 s")
    click("Get", left)
    check("3-siblings", "2 siblings")
    click("Merge siblings", left)
    play.get_by_text("Versions", exact=True).click()
    check("3-versions", "Versions of cart")
    play.get_by_text("Versions", exact=True).click()
    for number in range(5):
        click(f"Kill n{number}")
        click("Put", left)
        click(f"Restart n{number}")
        click("+10 s")
    click("Add a node")
    check("4-joining", "6 nodes")
    play.get_by_text("Export as a test").click()
    with page.expect_download() as download:
        play.get_by_text("Download test_playground.py").click()
    download.value.save_as(tmp_path / "test_playground.py")
    check("5-export", "sim.add_node()")
    command = [sys.executable, "-m", "pytest", "-q", "test_playground.py"]
    ran = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "1 passed" in ran.stdout, ran.stdout
    slowest = ", ".join(f"{name} {ms:.0f} ms" for ms, name in sorted(times, reverse=True)[:4])
    median = statistics.median(ms for ms, _ in times)
    print(f"\n{len(times)} clicks; median {median:.0f} ms; slowest: {slowest}")
