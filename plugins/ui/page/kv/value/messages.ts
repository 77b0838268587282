import { defineMessages, plural } from "../../base/messages.ts";
import { day, timeText } from "../../base/time.ts";
import { bytesOf, type Pair, textOf } from "../store/pairs.ts";
import type { Version } from "../store/store.ts";
import type { SyntaxIssue } from "../text/mistakes.ts";

export const t = defineMessages(
  {
    keys: "keys",
    value: "Value",
    missing: "This key does not exist",
    create: "Create it",
    edit: "Edit",
    copyValue: "Copy value",
    copyCommand: "Copy as command",
    download: "Download",
    binary: "Binary value",
    unknownType: "Unknown type",
    bytes: (count: number) => plural(count, "byte"),
    changedAt: (moment: string) => `Changed ${moment}`,
    valid: (format: string) => `Valid ${format}`,
    mistake: ({ line, column, reason }: SyntaxIssue) => `Line ${line}, column ${column}: ${reason}.`,

    close: "Close",
    save: "Save",
    saving: "Saving…",
    saved: "All saved",
    discard: "Discard mine",
    becameDeleted: "Somebody deleted this key while you were editing.",
    notRecreated: "Nothing was written. To create it again, keep yours and save.",
    cannotMerge: "Nothing is overwritten. Binary values cannot be merged. To replace theirs, keep yours and save.",
    keepMine: "Keep mine",
    flagsDiffer: "The flags differ.",
    badFlags: "Nothing was saved. Flags must be a whole number from 0 to 18446744073709551615.",
    upload: "Load a file…",
    overtaken: (age: string) => `Somebody saved this key${age && ` ${age} ago,`} while you were editing.`,
    differences: ({ all, merging }: { all: number; merging: number }) =>
      `Nothing is overwritten. ${plural(all, "line differs", "lines differ")}; ${plural(merging, "merges by itself", "of them merge by themselves")}.`,
    sameText: "Nothing is overwritten. Both versions have the same text.",
    headings: { mine: "Yours", theirs: "Theirs" },
    owners: { mine: "yours", theirs: "theirs", both: "both" },
    savedAt: (time: string) => `saved ${time}`,
    line: (number: number) => `Line ${number}`,
    nothing: "(nothing)",
    merge: "Merge and review",
    chooseFirst: "First choose what to keep wherever you both changed something.",
    backToMine: "Back to my text",
    reviewMerge: "The merge is not saved yet. The marked lines differ from the stored value. Check and edit them, then save.",

    history: "History",
    historyIsOff: "Earlier values are not kept. With a history, a deleted secret stays readable, also in snapshots.",
    historyOn: (keys: string) => `Keep versions of ${keys}`,
    historyOff: (keys: string) => `Stop keeping versions of ${keys}`,
    historyPurges: "All earlier versions of these keys are deleted for good. The current values stay.",
    purge: "Delete earlier versions",
    selectVersion: "Select a version to compare it.",
    saveFirst: "Save or close to compare versions.",
    current: "current",
    days: ["today", "yesterday"],
    earlier: "earlier",
    bringBack: "Bring this version back",
    bringBackNumber: (version: string) => `Bring version ${version} back`,
    broughtBack: (version: string) => `The key has the value of version ${version} again.`,
    forgotten: "The history no longer has this version",
    created: "created",
    deleted: "deleted",
    formatted: "formatted",
    same: "same value",
    lines: ({ added, removed }: { added: number; removed: number }) =>
      `${plural(Math.max(added, removed), "line")} ${added === 0 ? "removed" : removed === 0 ? "added" : "changed"}`,
    lock: "Lock",
    none: "none",
    flags: "Flags",
    size: "Size",
    version: "Version",
  },
  {
    keys: "键",
    value: "值",
    missing: "此键不存在",
    create: "创建此键",
    edit: "编辑",
    copyValue: "复制值",
    copyCommand: "复制为命令",
    download: "下载",
    binary: "二进制值",
    unknownType: "未知类型",
    bytes: (count) => `${count} 字节`,
    changedAt: (moment) => `${moment} 修改`,
    valid: (format) => `${format} 有效`,
    mistake: ({ line, column, reason }) => `第 ${line} 行第 ${column} 列：${reason}。`,

    close: "关闭",
    save: "保存",
    saving: "保存中…",
    saved: "已全部保存",
    discard: "放弃我的修改",
    becameDeleted: "您编辑期间，有人删除了此键。",
    notRecreated: "未写入任何内容。如需重新创建，请保留您的版本并保存。",
    cannotMerge: "尚未覆盖任何内容。二进制值无法合并。如需替换对方的值，请保留您的版本并保存。",
    keepMine: "保留我的版本",
    flagsDiffer: "标志不同。",
    badFlags: "未保存。标志须为 0 到 18446744073709551615 之间的整数。",
    upload: "载入文件…",
    overtaken: (age) => `您编辑期间，有人${age && `在 ${age}前`}保存了此键。`,
    differences: ({ all, merging }) => `尚未覆盖任何内容。共有 ${all} 行不同，其中 ${merging} 行可自动合并。`,
    sameText: "尚未覆盖任何内容。两个版本的文本相同。",
    headings: { mine: "您的版本", theirs: "对方的版本" },
    owners: { mine: "您的", theirs: "对方的", both: "都保留" },
    savedAt: (time) => `保存于 ${time}`,
    line: (number) => `第 ${number} 行`,
    nothing: "（空）",
    merge: "合并并检查",
    chooseFirst: "请先为双方都修改过的每一处选择要保留的内容。",
    backToMine: "返回我的文本",
    reviewMerge: "合并结果尚未保存。标记的行与已保存的值不同。请检查、修改后再保存。",

    history: "历史",
    historyIsOff: "不保留以前的值。启用历史后，已删除的机密仍可读取，快照中也是如此。",
    historyOn: (keys) => `保留 ${keys} 的版本`,
    historyOff: (keys) => `停止保留 ${keys} 的版本`,
    historyPurges: "这些键以前的所有版本将被永久删除。当前值保持不变。",
    purge: "删除以前的版本",
    selectVersion: "选择一个版本进行对比。",
    saveFirst: "保存或关闭后可对比版本。",
    current: "当前",
    days: ["今天", "昨天"],
    earlier: "更早",
    bringBack: "恢复此版本",
    bringBackNumber: (version) => `恢复版本 ${version}`,
    broughtBack: (version) => `此键已恢复为版本 ${version} 的值。`,
    forgotten: "历史中已没有此版本",
    created: "创建",
    deleted: "已删除",
    formatted: "格式化",
    same: "值未变",
    lines: ({ added, removed }) => `${added === 0 ? "删除" : removed === 0 ? "新增" : "修改"} ${Math.max(added, removed)} 行`,
    lock: "锁",
    none: "无",
    flags: "标志",
    size: "大小",
    version: "版本",
  },
);

/** "312 bytes", "48 KB". */
export function sizeText(pair: Pick<Pair, "Value">): string {
  const { length } = bytesOf(pair);
  return length < 1024 ? t.bytes(length) : `${Math.round(length / 1024)} KB`;
}

const hexBytesMax = 64 * 1024;

/** The text of a value, or a hex dump, so that a comparison marks the bytes that differ. */
export function comparableTextOf(pair: Pick<Pair, "Value">): string {
  const text = textOf(pair);
  if (text !== undefined) return text;
  const bytes = bytesOf(pair);
  const lines =
    bytes
      .subarray(0, hexBytesMax)
      .toHex()
      .match(/.{1,32}/g) ?? [];
  return [`${t.binary} · ${sizeText(pair)}`, ...lines, ...(bytes.length > hexBytesMax ? ["…"] : [])].join("\n");
}

/** "today 01:52". */
export function versionTimeText({ Time }: Version): string {
  if (Time === null) return t.earlier;
  const time = Date.parse(Time);
  const midnight = (of: number) => new Date(of).setHours(0, 0, 0, 0);
  return `${t.days[Math.round((midnight(Date.now()) - midnight(time)) / day)] ?? timeText(time, "date")} ${timeText(time, "clock")}`;
}
