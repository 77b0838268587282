import { figure, plural, words } from "../../base/words.ts";

const keys = (count: number): string => plural(count, "key");
const keysZh = (count: number): string => `${figure(count)} 个键`;

export const t = words(
  {
    copyTo: "Copy to…", moveTo: "Rename or move…", delete: "Delete…", create: "Create", copy: "Copy", move: "Move", cancel: "Cancel",
    moveTitle: (path: string) => `Rename or move ${path}`,
    path: "Path", typePath: "Type a new path", slashes: "A path that ends in a slash is a folder.",
    badSegment: "No part of a path may be empty, “.” or “..”, because clients could not reach it.",
    exists: (path: string) => `${path} exists already. Choose another path.`,
    gone: (path: string) => `${path} does not exist any more.`,
    locked: (key: string) => `A session holds ${key}. Release the lock first.`,
    moved: (count: number) => `Moved ${keys(count)}.`,
    written: (count: number) => `Wrote ${keys(count)}.`,
    exported: (count: number, path: string) => `Exported ${keys(count)} of ${path}.`,
    progress: "Progress",
    stopped: ({ done, all }: { done: number; all: number }) => (done === 0 ? "Nothing has changed." : `Stopped after ${figure(done)} of ${figure(all)} changes.`),
    changedMeanwhile: (key: string) => `Somebody wrote ${key} meanwhile. Look at it, then try again.`,

    deleteKey: (key: string) => `Delete ${key}?`,
    deleteFolder: (folder: string, count: number) => `Delete ${folder} with ${keys(count)}?`,
    deleteCount: (count: number) => `Delete ${keys(count)}`,
    undoable: "You can bring it back for 10 minutes.",
    held: (count: number) => `This breaks ${plural(count, "lock")} for good.`,
    more: (count: number) => ` … ${figure(count)} more`,
    exportFirst: "Export first",
    deleted: (count: number) => `Deleted ${keys(count)}. You can bring ${count === 1 ? "it" : "them"} back for the next 10 minutes.`,
    broughtBack: (count: number) => `Brought back ${keys(count)}.`,
    kept: (count: number) => ` ${plural(count, "key keeps its newer value", "keys keep their newer values")}.`,

    noList: (file: string) => `${file} is no JSON list. Choose a file from Export or from consul kv export.`,
    badItem: (file: string, { item, field }: { item: number; field: string }) =>
      `Item ${item} of ${file} has no valid “${field}”. An item has a key, flags as a number, and a value in Base64.`,
    holds: (source: string, count: number) => `${source} holds ${keys(count)}`,
    outcome: ({ fresh, changed, same }: Record<"fresh" | "changed" | "same", number>) =>
      `${plural(fresh, "is", "are")} new, ${plural(changed, "changes", "change")}, ${plural(same, "stays as it is", "stay as they are")}.`,
    deeds: { import: (count: number) => `Import ${keys(count)}`, copy: (count: number) => `Copy ${keys(count)}` },
    seeChanges: "See changes", hideChanges: "Hide changes", fresh: "new", changes: "changes", binary: "(binary)",
    sides: { before: "Now", after: "Afterwards" },
  },
  {
    copyTo: "复制到…", moveTo: "重命名或移动…", delete: "删除…", create: "创建", copy: "复制", move: "移动", cancel: "取消",
    moveTitle: (path) => `重命名或移动 ${path}`,
    path: "路径", typePath: "请输入新路径", slashes: "以斜杠结尾的路径是文件夹。",
    badSegment: "路径的任何一段都不能为空、“.”或“..”，否则客户端无法访问。",
    exists: (path) => `${path} 已存在。请选择其他路径。`,
    gone: (path) => `${path} 已不存在。`,
    locked: (key) => `有会话持有 ${key}。请先释放锁。`,
    moved: (count) => `已移动 ${keysZh(count)}。`,
    written: (count) => `已写入 ${keysZh(count)}。`,
    exported: (count, path) => `已导出 ${path} 的 ${keysZh(count)}。`,
    progress: "进度",
    stopped: ({ done, all }) => (done === 0 ? "未做任何修改。" : `完成 ${figure(done)} / ${figure(all)} 项修改后停止。`),
    changedMeanwhile: (key) => `期间有人写入了 ${key}。请查看后重试。`,

    deleteKey: (key) => `删除 ${key}？`,
    deleteFolder: (folder, count) => `删除 ${folder} 及其 ${keysZh(count)}？`,
    deleteCount: (count) => `删除 ${keysZh(count)}`,
    undoable: "10 分钟内可以恢复。",
    held: (count) => `将同时解除 ${figure(count)} 个锁，锁无法恢复。`,
    more: (count) => ` … 另外 ${figure(count)} 个`,
    exportFirst: "先导出",
    deleted: (count) => `已删除 ${keysZh(count)}，10 分钟内可以恢复。`,
    broughtBack: (count) => `已恢复 ${keysZh(count)}。`,
    kept: (count) => `${keysZh(count)}保留了较新的值。`,

    noList: (file) => `${file} 不是 JSON 列表。请选择由“导出”或 consul kv export 生成的文件。`,
    badItem: (file, { item, field }) => `${file} 第 ${item} 项的“${field}”无效。每项应包含 key、数字 flags 和 Base64 编码的 value。`,
    holds: (source, count) => `${source} 包含 ${keysZh(count)}`,
    outcome: ({ fresh, changed, same }) => `新增 ${figure(fresh)} 个，修改 ${figure(changed)} 个，其余 ${figure(same)} 个不变。`,
    deeds: { import: (count) => `导入 ${keysZh(count)}`, copy: (count) => `复制 ${keysZh(count)}` },
    seeChanges: "查看差异", hideChanges: "隐藏差异", fresh: "新增", changes: "修改", binary: "（二进制）",
    sides: { before: "当前", after: "之后" },
  },
);
