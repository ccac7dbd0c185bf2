"""The step of the release workflow that joins the systems' packages, on packages with stand-in binaries."""

import io
import subprocess
import tarfile
import zipfile
from pathlib import Path

SCRIPT = Path(__file__).parents[1] / "merge-packages"


def build(folder: Path, system: str, notices: str) -> None:
    out = folder / "systems" / system
    out.mkdir(parents=True)
    (out / f"trial-1.2.3-{system}.tar.gz").write_text(system)
    (out / "trial-swap-1.2.3.pom").write_text("<project/>")

    files = {"package/code": "code", "package/THIRD-PARTY": notices, f"package/{system}/trial": system}
    with zipfile.ZipFile(out / "trial-swap-1.2.3.jar", "w") as jar, tarfile.open(out / "trial-swap-1.2.3.tgz", "w:gz") as package:
        for name, content in files.items():
            jar.writestr(name, content)
            header = tarfile.TarInfo(name)
            header.size, header.mode = len(content), 0o755
            package.addfile(header, io.BytesIO(content.encode()))


def merge(folder: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([SCRIPT, "systems", "out"], cwd=folder, capture_output=True, text=True, check=False)


def test_one_jar_and_one_npm_package_hold_all_binaries_and_notices(tmp_path: Path) -> None:
    for system, notices in {"arm": "libc", "mac": "mach", "x86": "libc"}.items():
        build(tmp_path, system, notices)

    assert merge(tmp_path).returncode == 0

    out = tmp_path / "out"
    assert len(list(out.glob("*.tar.gz"))) == 3
    assert sorted(path.suffix for path in out.glob("trial-swap-*")) == [".jar", ".pom", ".tgz"]

    expected = [("code", "code"), ("THIRD-PARTY", "libc\nmach"), ("arm/trial", "arm"), ("mac/trial", "mac"), ("x86/trial", "x86")]
    with zipfile.ZipFile(out / "trial-swap-1.2.3.jar") as jar:
        assert [(name.removeprefix("package/"), jar.read(name).decode()) for name in jar.namelist()] == expected

    subprocess.run(["tar", "-xzf", "trial-swap-1.2.3.tgz"], cwd=out, check=True)
    assert [(name, (out / "package" / name).read_text()) for name, _ in expected] == expected
    assert (out / "package/mac/trial").stat().st_mode & 0o100


def test_no_file_silently_replaces_another(tmp_path: Path) -> None:
    build(tmp_path, "arm", "libc")
    build(tmp_path, "x86", "libc")
    (tmp_path / "systems/x86/trial-swap-1.2.3.pom").write_text("another")

    ended = merge(tmp_path)

    assert (ended.returncode, ended.stderr) == (1, "error: the systems built different files called trial-swap-1.2.3.pom\n")


def test_a_release_without_packages_is_refused(tmp_path: Path) -> None:
    ended = merge(tmp_path)

    assert (ended.returncode, ended.stderr) == (1, "error: systems holds no packages\n")
