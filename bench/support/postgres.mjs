// PostgreSQL on loopback, with the user and the database `bench`. It is Debian's, unless PL_POSTGRES names the `bin` folder of another.
import { existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { environmentFor, output, pathsIn, UNPACKED } from "./contenders.mjs";
import { freePort, until } from "./nodes.mjs";
import { launch } from "./server.mjs";

const SETTINGS = ["fsync=on", "synchronous_commit=on", "max_connections=200", "jit=off", "listen_addresses=127.0.0.1",
  "unix_socket_directories=", "log_min_messages=panic"];
/** Without `enable_seqscan=off`, it would scan small, hot tables with all their dead rows. */
const FOR_SMALL_TABLES = ["shared_buffers=512MB", "enable_seqscan=off"];

/**
 * PostgreSQL refuses to run as root, so root runs it as the user `nobody`, from a copy in a place that this user can reach.
 * @param {string} directory
 * @param {boolean} mustStay in that directory
 * @returns {Promise<{ home: string, root: string, asUser: string[] }>} where the data and the programs are, and a prefix for commands
 */
async function choosePlace(directory, mustStay) {
  if (process.getuid?.() !== 0) return { home: directory, root: UNPACKED, asUser: [] };
  const asUser = ["setpriv", "--reuid", "nobody", "--regid", "nogroup", "--clear-groups"];
  const isReachable = await output([...asUser, "test", "-e", directory]).then(() => true, () => false);
  if (!isReachable && (mustStay || statSync("/var/tmp").dev !== statSync(directory).dev))
    throw new Error(`PostgreSQL runs as the user nobody, who cannot reach ${directory}; choose another --directory`);
  const home = isReachable ? directory : mkdtempSync("/var/tmp/perilune-bench-");
  const root = `${home}/programs`;
  rmSync(root, { recursive: true, force: true });
  await output(["cp", "--archive", ...(statSync(UNPACKED).dev === statSync(home).dev ? ["--link"] : []), UNPACKED, root]);
  await output(["chown", "nobody", home]);
  return { home, root, asUser };
}

/**
 * Starts the database in a directory that exists, and creates it if it is not there.
 * @param {string} directory an absolute path
 * @param {object} [how]
 * @param {string[]} [how.settings]
 * @param {string[]} [how.before] a command that runs the server
 * @param {boolean} [how.isKept] otherwise the directory is removed when this program ends
 * @param {boolean} [how.hasOwner] `asOwner` then runs statements as the superuser, through a socket in the private data directory
 */
export async function startPostgres(directory, { settings = FOR_SMALL_TABLES, before = [], isKept = false, hasOwner = false } = {}) {
  const { home, root, asUser } = await choosePlace(directory, isKept);
  const [data, port] = [`${home}/data`, await freePort()];
  /** Packages that were already installed are not unpacked. @param {string} name */
  const command = (name) => {
    const versions = [root, ""].flatMap((prefix) => pathsIn(`${prefix}/usr/lib/postgresql`).reverse());
    const debians = versions.map((version) => `${version}/bin/${name}`).find(existsSync) ?? name;
    const program = process.env.PL_POSTGRES ? [`${process.env.PL_POSTGRES}/${name}`] : [`LD_LIBRARY_PATH=${environmentFor(root).LD_LIBRARY_PATH}`, debians];
    return [...asUser, "env", "-i", "--chdir", home, ...program];
  };
  if (!existsSync(data)) {
    await output([...command("initdb"), "--no-sync", "--locale", "C", "--username", "postgres", data]);
    // Clients need no password, so they must not become the superuser.
    await output([...command("postgres"), "--single", "-D", data, "postgres"], "CREATE USER bench\nCREATE DATABASE bench OWNER bench\n");
    writeFileSync(`${data}/pg_hba.conf`, "host bench bench 127.0.0.1/32 trust\nlocal bench postgres trust\n");
  }
  const options = [...SETTINGS, ...settings, ...hasOwner ? [`unix_socket_directories=${data}`] : []].map((setting) => `--${setting}`);
  const { pid, stop } = launch([...before, ...command("postgres"), "-D", data, "-p", `${port}`, ...options]);
  if (!isKept) process.on("exit", () => rmSync(home, { recursive: true, force: true, maxRetries: 10 }));
  const sql = (/** @type {string} */ text) =>
    output([...command("psql"), "-XqAt", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", port, "-U", "bench"], text);
  const asOwner = (/** @type {string} */ text) =>
    output([...command("psql"), "-XqAt", "-v", "ON_ERROR_STOP=1", "-h", data, "-p", port, "-U", "postgres", "bench"], text);
  await until("PostgreSQL is ready", () => sql("SELECT 1").catch(() => false));
  return { pid, port, data, stop, sql, asOwner };
}
